// An excuse is an event so severe that a simulated cluster need not recover from it. The enum below
// lists all excuses, and docs/operations/recovery.md has the same list.
#pragma once

#include <cstdint>
#include <string_view>

namespace kv::sim {

enum class Excuse : std::uint8_t { none, disks_lost, forced_removal, second_founding };

constexpr std::string_view name_of(Excuse excuse) {
  switch (excuse) {
    case Excuse::none:
      return "none";
    case Excuse::disks_lost:
      return "disks_lost";
    case Excuse::forced_removal:
      return "forced_removal";
    case Excuse::second_founding:
      return "second_founding";
  }
  return "?";
}

}  // namespace kv::sim
