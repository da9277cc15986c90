// Draws long turns, hung threads and one slow link into a scenario.
//
// The random numbers are separate, so most seeds keep the scenario that they have without them. A
// few seeds get only these faults, and demand that the cluster works on as before.
#pragma once

#include <cstdint>

#include "common/sim/protocol.h"
#include "common/sim/scenario/scenario.h"

namespace kv::sim {

/// Changes nothing unless the protocol survives_delays.
void draw_delays(const ProtocolTraits& protocol, std::uint64_t seed, Scenario& scenario);

}  // namespace kv::sim
