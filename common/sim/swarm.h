// Draws a scenario from a seed (swarm testing). Each seed has its own sizes and link faults, and
// only some kinds of faults, because a fault that occurred in every run would hide rare cases.
#pragma once

#include <cstdint>

#include "common/sim/protocol.h"
#include "common/sim/scenario/scenario.h"

namespace kv::sim {

Scenario draw_scenario(const ProtocolTraits& protocol, std::uint64_t seed);

}  // namespace kv::sim
