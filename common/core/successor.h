// The order in which voters try to succeed a leader whose process has ended.
//
// All of them learn of the end at about the same time, so random timeouts are not needed to keep
// them apart. They take turns by their numbers. The first one waits a turn too, until the others
// have learned it.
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
  const auto earlier =
      std::ranges::count_if(voters, [&](NodeId voter) { return voter < self && voter != leader; });
  return heartbeat_interval * (earlier + 1) / successors_a_heartbeat;
}

}  // namespace kv
