// Remembers which writes with an operation ID were delivered to the protocol. Such a write may
// still take effect, so the host must never answer a retry of it with "certainly not executed".
//
// The table has a fixed size and never forgets a write, but it may wrongly report a new write as
// delivered. It keeps only each client's highest sequence number. When a new client takes over a
// slot, the earlier clients of that slot are merged: only the highest of their sequence numbers is
// kept.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "common/core/hash.h"
#include "common/kv/command.h"

namespace kv::host {

class DeliveredWrites {
 public:
  static constexpr std::size_t slots = 16 * 1024;

  void add(const Origin& origin) {
    if (!origin.client.empty()) {
      const std::uint64_t client = hash_of(origin.client);
      Slot& slot = slots_[client % slots];
      if (std::exchange(slot.client, client) != client) {
        slot.highest_of_others = std::max(slot.highest_of_others, std::exchange(slot.highest, 0));
      }
      slot.highest = std::max(slot.highest, number_of(origin));
      const std::uint64_t hash = hash_of(origin.client, origin.sequence);
      recent_[hash % recent_slots] = hash;
    }
  }

  /// True if a write with this ID may have been added. False means that it certainly was not.
  bool may_have(const Origin& origin) const {
    const std::uint64_t client = hash_of(origin.client);
    const Slot& slot = slots_[client % slots];
    const std::uint64_t highest =
        std::max(slot.client == client ? slot.highest : 0, slot.highest_of_others);
    return !origin.client.empty() && number_of(origin) <= highest;
  }

  /// True if a write with this ID was added recently. The result may be false even for such a
  /// write, because the table overwrites entries.
  bool has_recently(const Origin& origin) const {
    const std::uint64_t hash = hash_of(origin.client, origin.sequence);
    return recent_[hash % recent_slots] == hash;
  }

 private:
  static constexpr std::size_t recent_slots = 4096;

  struct Slot {
    std::uint64_t client = 0;  // the hash of the last client's name
    std::uint64_t highest = 0;
    std::uint64_t highest_of_others = 0;
  };

  static std::uint64_t number_of(const Origin& origin) {
    return std::max<std::uint64_t>(origin.sequence, 1);  // 0 marks an unused slot
  }

  std::vector<Slot> slots_ = std::vector<Slot>(slots);
  std::vector<std::uint64_t> recent_ = std::vector<std::uint64_t>(recent_slots);
};

}  // namespace kv::host
