// Raft in the simulator: with times and limits for runs of some seconds. The paper's properties are
// checked after every step.
#pragma once

#include <cstddef>
#include <memory>

#include "common/core/level.h"
#include "common/sim/protocol.h"

namespace kv::raft {

inline constexpr std::size_t simulated_append_bytes_max = 8 * 1024;

/// The replicas are RaftReplica. `operated`: an operator changes the voters and the leader, and
/// replaces lost disks, all the time.
std::unique_ptr<sim::Protocol> make_simulated_raft(
    Level log_level, bool operated, std::size_t append_bytes_max = simulated_append_bytes_max);

}  // namespace kv::raft
