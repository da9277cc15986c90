// Plays runs in which the seed also chooses the protocol's features. For one fixed protocol, use
// runner.h.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "common/sim/draw/drawn_run.h"

namespace kv::sim {

struct RunnerOptions;

struct RunSource {
  /// The traits of all runs together, for logs, scenario files and the summary.
  ProtocolTraits traits;
  /// The features that the user asked for on the command line. A run from a scenario file gets
  /// exactly these. After a failure, the runner prints a command that repeats the run:
  /// RunnerOptions::program, followed by the flags of these features. So leave out a feature whose
  /// flag is already in `program`, or the command would have that flag twice.
  RunFeatures named{};
  /// The features whose runs the summary counts. With --reach-all, each pair of these features must
  /// occur in some run.
  RunFeatures counted{};
  std::function<DrawnRun(std::uint64_t seed)> draw;
  std::function<std::unique_ptr<Protocol>(RunFeatures)> make;
};

/// Works like run_simulations() of runner.h, but the source decides the features.
int run_simulations(const RunSource& source, const RunnerOptions& options);

}  // namespace kv::sim
