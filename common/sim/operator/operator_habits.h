// What kind of operator a seed has. The scenario of the same seed is drawn to fit: disks are lost
// often where the operator keeps members to spare, and rarely elsewhere.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/core/random.h"
#include "common/core/time.h"
#include "common/wire/checksum.h"

namespace kv::sim {

struct OperatorHabits {
  std::uint32_t founders = 1;       // nodes 1 to this one
  std::uint32_t members_least = 1;  // it adds members up to so many, and keeps them
  Duration missing_max{};           // it removes a member that is missing for longer
  bool keeps_seed = false;          // it gives a node the same --seed at every start
  bool forces = false;              // it repeats a refused removal with --force
  bool has_addresses = false;       // its replicas have addresses, and Connections
  /// Node 1 begins with a program of feature level 1. The operator replaces it, and raises the
  /// level.
  bool upgrades = false;
  /// It changes nothing until a replica reports damaged data. Before that, a new member could copy
  /// the damage, and a removal could cause a tie.
  bool awaits_damage = false;
};

inline OperatorHabits draw_habits(std::uint32_t nodes, std::uint64_t seed) {
  Random random{wire::checksum("habits", seed)};
  const auto from = [&](std::uint32_t low, std::uint32_t high) {
    return static_cast<std::uint32_t>(random.between(std::min(low, nodes), std::min(high, nodes)));
  };
  OperatorHabits habits;
  habits.members_least = random.chance(0.35)  ? from(1, 2)
                         : random.chance(0.7) ? from(3, 3)
                                              : from(4, 5);
  habits.founders = from(random.chance(0.8) ? habits.members_least : 1, nodes);
  habits.missing_max = random.between(std::chrono::milliseconds{100}, std::chrono::seconds{2});
  habits.forces = random.chance(0.05);
  habits.keeps_seed = random.chance(0.2);
  habits.has_addresses = random.chance(0.5);
  habits.upgrades = random.chance(0.25);
  return habits;
}

}  // namespace kv::sim
