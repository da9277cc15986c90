// Which parts of a scenario are impossible for real processes, and why.
//
// `can_repeat`: whether the links can repeat a message.
#pragma once

#include <cstdint>
#include <string>

#include "common/core/result.h"
#include "common/sim/scenario/scenario.h"

namespace kv::cluster {

/// Fails if this fault is impossible for real processes.
Result<> possible_for_processes(const sim::Fault& fault, bool can_repeat);

/// Settings that have no effect here, with the reason; empty: there are none.
std::string left_out(const sim::NetworkConfig& weather, bool can_repeat);
std::string left_out(const sim::Fault& fault, bool can_repeat);

/// Parts of a scenario that have no effect on a cluster of `nodes` processes; empty: there are
/// none.
std::string not_played(const sim::Scenario& scenario, std::uint32_t nodes);

}  // namespace kv::cluster
