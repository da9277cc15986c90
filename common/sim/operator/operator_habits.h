// The habits of the simulated operator, which are drawn from the seed. The same seed also draws a
// scenario that fits these habits: disks are lost often if the operator keeps spare members, and
// rarely otherwise.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/core/random.h"
#include "common/core/time.h"
#include "common/wire/checksum.h"

namespace kv::sim {

struct OperatorHabits {
  /// The cluster's first members are nodes 1 to this number.
  std::uint32_t founders = 1;
  /// The operator adds members up to this number, and keeps that many.
  std::uint32_t members_min = 1;
  Duration missing_max{};      // the operator removes a member that is missing for longer
  bool keeps_seed = false;     // the operator gives a node the same --seed at every start
  bool forces = false;         // the operator repeats a refused removal with --force
  bool has_addresses = false;  // the replicas have addresses, and use Connections
  /// Node 1 begins with a program of feature level 1, or of the level before the newest. The
  /// operator replaces that program, and then raises the level.
  bool upgrades = false;
  /// The operator changes nothing until a replica reports damaged data. Before that, a new member
  /// could copy the damage, and a removal could leave the undamaged replicas without a majority.
  bool awaits_damage = false;
};

inline OperatorHabits draw_habits(std::uint32_t nodes, std::uint64_t seed) {
  Random random{wire::checksum("habits", seed)};
  const auto from = [&](std::uint32_t low, std::uint32_t high) {
    return static_cast<std::uint32_t>(random.between(std::min(low, nodes), std::min(high, nodes)));
  };
  OperatorHabits habits;
  habits.members_min = random.chance(0.35)  ? from(1, 2)
                       : random.chance(0.7) ? from(3, 3)
                                            : from(4, 5);
  habits.founders = from(random.chance(0.8) ? habits.members_min : 1, nodes);
  habits.missing_max = random.between(std::chrono::milliseconds{100}, std::chrono::seconds{2});
  habits.forces = random.chance(0.05);
  habits.keeps_seed = random.chance(0.2);
  habits.has_addresses = random.chance(0.5);
  habits.upgrades = random.chance(0.25);
  return habits;
}

}  // namespace kv::sim
