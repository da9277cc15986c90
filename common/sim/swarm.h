// Draws a scenario from a seed (swarm testing). Each seed has its own sizes and link faults, and
// uses only some kinds of faults. One kind of fault can keep the cluster from reaching the state in
// which a bug shows, so no kind of fault occurs in every run.
#pragma once

#include <cstdint>

#include "common/sim/protocol.h"
#include "common/sim/scenario/scenario.h"

namespace kv::sim {

Scenario draw_scenario(const ProtocolTraits& protocol, std::uint64_t seed);

}  // namespace kv::sim
