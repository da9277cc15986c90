// Draws a run of `phaseN_sim` from a seed: first a subset of the features, then a scenario that has
// them all. Small subsets are frequent, so that each feature is also tested thoroughly on its own.
#pragma once

#include <cstdint>
#include <functional>

#include "common/sim/draw/features.h"
#include "common/sim/protocol.h"
#include "common/sim/scenario/scenario.h"

namespace kv::sim {

struct DrawOptions {
  /// Returns the faults that the protocol survives in a run with these features.
  std::function<ProtocolTraits(RunFeatures)> traits;
  bool has_fixed_members = false;  // rules out the features `operated` and `restores`
  /// True if a server of this protocol runs its roles on separate threads by default. A run with
  /// RunFeature::defaults then gets RunFeature::apart too.
  bool has_role_threads = false;
  /// The features that the command line names. If there are any, each run has all of them, and its
  /// seed may add only RunFeature::defaults and the kinds of faults.
  RunFeatures named{};
};

struct DrawnRun {
  RunFeatures features;
  Scenario scenario;
};

/// Returns all features that draw_run() can draw. Each pair of them occurs in some run.
RunFeatures possible_features(const DrawOptions& options);

DrawnRun draw_run(const DrawOptions& options, std::uint64_t seed);

/// Relaxes the expectations of a scenario from draw_scenario() for a run with additional Redis
/// clients (sim::Guests). Their locks can abort the requests of the normal clients, so some runs
/// can't require that every request succeeds.
Scenario beside_guests(Scenario scenario, const ProtocolTraits& traits);

}  // namespace kv::sim
