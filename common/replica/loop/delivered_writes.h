// Remembers which writes with an ID were delivered to the protocol. The host must not tell a retry
// of such a write that it certainly did not happen. The table has a fixed size and forgets nothing.
// It may give false positives: it keeps only each client's highest sequence number, and clients may
// share a slot.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/core/hash.h"
#include "common/kv/command.h"

namespace kv::host {

class DeliveredWrites {
 public:
  static constexpr std::size_t slots = 16 * 1024;

  void add(const Origin& origin) {
    if (!origin.client.empty()) {
      std::uint64_t& highest = highest_[slot_of(origin)];
      highest = std::max(highest, number_of(origin));
      const std::uint64_t hash = hash_of(origin.client, origin.sequence);
      recent_[hash % recent_slots] = hash;
    }
  }

  /// False only if no write with this ID was added.
  bool may_have(const Origin& origin) const {
    return !origin.client.empty() && number_of(origin) <= highest_[slot_of(origin)];
  }

  /// True if a write with this ID was added recently. This test may give false negatives.
  bool has_recently(const Origin& origin) const {
    const std::uint64_t hash = hash_of(origin.client, origin.sequence);
    return recent_[hash % recent_slots] == hash;
  }

 private:
  static constexpr std::size_t recent_slots = 4096;

  static std::size_t slot_of(const Origin& origin) { return hash_of(origin.client) % slots; }
  static std::uint64_t number_of(const Origin& origin) {
    return std::max<std::uint64_t>(origin.sequence, 1);  // 0 marks an unused slot
  }

  std::vector<std::uint64_t> highest_ = std::vector<std::uint64_t>(slots);
  std::vector<std::uint64_t> recent_ = std::vector<std::uint64_t>(recent_slots);
};

// Names of release 0.3.0.
using GivenWrites = DeliveredWrites;

}  // namespace kv::host
