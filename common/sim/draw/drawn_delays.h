// Adds random delays to a scenario: long turns of a node's loop, hung threads, or one slow link.
//
// The delays have their own random generator, so they leave the scenarios of most seeds unchanged.
// A few seeds get delays and no other faults. Those runs check that the cluster keeps working
// despite the delays.
#pragma once

#include <cstdint>

#include "common/sim/protocol.h"
#include "common/sim/scenario/scenario.h"

namespace kv::sim {

/// Changes nothing unless `protocol.survives_delays` is set.
void draw_delays(const ProtocolTraits& protocol, std::uint64_t seed, Scenario& scenario);

}  // namespace kv::sim
