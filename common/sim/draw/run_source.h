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
  Features named{};    // the features named by flags that RunnerOptions::program does not contain
  Features counted{};  // the features that the summary counts; `reach_all` requires each pair
  std::function<DrawnRun(std::uint64_t seed)> draw;
  std::function<std::unique_ptr<Protocol>(Features)> make;
};

/// Works like run_simulations() of runner.h, but the source decides the features.
int run_simulations(const RunSource& source, const RunnerOptions& options);

}  // namespace kv::sim
