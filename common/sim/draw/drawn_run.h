// Draws a run of `phaseN_sim` from a seed: first a subset of the features, then a scenario that has
// them all. Small subsets are frequent, so that single features get deep runs too.
#pragma once

#include <cstdint>
#include <functional>

#include "common/sim/draw/features.h"
#include "common/sim/protocol.h"
#include "common/sim/scenario/scenario.h"

namespace kv::sim {

struct DrawOptions {
  /// Returns what the protocol survives in a run with these features.
  std::function<ProtocolTraits(Features)> traits;
  bool has_fixed_members = false;  // so it contradicts `operated` and `restores`
  bool has_role_threads = false;   // in a server by default, so `defaults` includes `apart`
  /// Not empty: each run has these. Beside them, it draws only the defaults and the faults.
  Features named{};
};

struct DrawnRun {
  Features features;
  Scenario scenario;
};

/// All that draw_run() can give. Each pair of them occurs.
Features possible_features(const DrawOptions& options);

DrawnRun draw_run(const DrawOptions& options, std::uint64_t seed);

/// Adapts the demands of a scenario from draw_scenario() to a run with Guests.
Scenario beside_guests(Scenario scenario, const ProtocolTraits& traits);

}  // namespace kv::sim
