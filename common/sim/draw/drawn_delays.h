// Adds random delays to a scenario: long turns, hung threads, or one slow link.
//
// The draws have their own generator, so most seeds keep the scenario that they would have without
// delays. A few seeds get only these faults, and require that the cluster works as before.
#pragma once

#include <cstdint>

#include "common/sim/protocol.h"
#include "common/sim/scenario/scenario.h"

namespace kv::sim {

/// Changes nothing unless `protocol.survives_delays` is set.
void draw_delays(const ProtocolTraits& protocol, std::uint64_t seed, Scenario& scenario);

}  // namespace kv::sim
