// Remembers which writes with an ID were passed to the protocol, so that a refused retry of one is
// not called "certainly not done". It has a fixed size and forgets nothing. Instead it errs on the
// safe side: it keeps only each client's highest number, and clients may share a slot.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/core/hash.h"
#include "common/kv/command.h"

namespace kv::host {

class GivenWrites {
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

  /// Whether a write with this ID was added lately. It errs the other way, and forgets.
  bool has_lately(const Origin& origin) const {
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

}  // namespace kv::host
