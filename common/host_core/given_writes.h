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
    }
  }

  /// False only if no write with this ID was added.
  bool may_have(const Origin& origin) const {
    return !origin.client.empty() && number_of(origin) <= highest_[slot_of(origin)];
  }

 private:
  static std::size_t slot_of(const Origin& origin) { return hash_of(origin.client) % slots; }
  static std::uint64_t number_of(const Origin& origin) {
    return std::max<std::uint64_t>(origin.sequence, 1);  // 0 marks an unused slot
  }

  std::vector<std::uint64_t> highest_ = std::vector<std::uint64_t>(slots);
};

}  // namespace kv::host
