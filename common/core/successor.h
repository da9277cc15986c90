// The order in which voters try to succeed a leader whose process has ended.
//
// All of them learn of the end at about the same time, so random timeouts are not needed to keep
// them apart. A voter's rank follows from its number, and sets its delay. The first rank waits
// too, until the others have learned of the end.
#pragma once

#include <algorithm>
#include <span>

#include "common/core/ids.h"
#include "common/core/time.h"

namespace kv {

inline constexpr int successors_a_heartbeat = 4;

/// How long `self` waits after it has learned that `leader` has ended.
inline Duration successor_delay(NodeId self, NodeId leader, std::span<const NodeId> voters,
                                Duration heartbeat_interval) {
  const auto rank =
      std::ranges::count_if(voters, [&](NodeId voter) { return voter < self && voter != leader; });
  return heartbeat_interval * (rank + 1) / successors_a_heartbeat;
}

}  // namespace kv
