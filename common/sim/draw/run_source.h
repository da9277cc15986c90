// Runs whose protocol depends on their seed. runner.h has the form for one fixed protocol.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "common/sim/draw/drawn_run.h"

namespace kv::sim {

struct RunnerOptions;

struct RunSource {
  ProtocolTraits traits;  // of all runs together, for logs, scenario files and the summary
  Features named{};       // by flags that RunnerOptions::program lacks
  Features counted{};     // in the summary; `reach_all` demands each pair
  std::function<DrawnRun(std::uint64_t seed)> draw;
  std::function<std::unique_ptr<Protocol>(Features)> make;
};

/// As in runner.h. The source decides the features.
int run_simulations(const RunSource& source, const RunnerOptions& options);

}  // namespace kv::sim
