#include "common/sim/operator/drivers.h"

#include <utility>

#include "common/sim/operator/operated_cluster.h"
#include "common/sim/operator/restore_drill.h"

namespace kv::sim {

std::unique_ptr<OperatorDriver> make_operator_driver(
    World& world, OperatedProtocol& protocol, const std::vector<std::unique_ptr<Node>>& nodes,
    std::uint64_t seed, OperatorDriver::Callbacks callbacks) {
  world.has_operator = true;
  if (protocol.restores()) {
    return std::make_unique<RestoreDrill>(world, protocol, nodes, std::move(callbacks));
  }
  OperatorHabits habits = draw_habits(static_cast<std::uint32_t>(nodes.size()), seed);
  habits.missing_max *= protocol.needs_majority() ? 3 : 1;  // writes continue meanwhile
  return std::make_unique<OperatedCluster>(world, protocol, nodes, habits, std::move(callbacks));
}

}  // namespace kv::sim
