// The flags that all phaseN_sim programs share.
#pragma once

#include <string>

#include "common/sim/runner.h"

namespace kv::sim {

// `flags` is a host::Flags. The functions are templates, because the simulator must not include the
// host's headers.

void add_seed_flags(auto& flags, RunnerOptions& options) {
  flags.add("--seed", options.seed, {}, "the first seed");
  flags.add("--seeds", options.seeds, {.least = 1}, "how many seeds, one after the other");
  flags.add("--scenario", options.scenario, "plays this file instead of drawing from the seed",
            "FILE");
  flags.add("--log", options.log, "writes the log of every node into this folder", "DIR");
  flags.add("--shrink", options.shrink_runs_max, {}, "how many runs a failure may take to shrink");
  flags.add_switch("--reach-all", options.reach_all,
                   "fails if no seed reaches a counted limit, rare branch or pair of features");
}

void add_machine_flags(auto& flags, RunnerOptions& options) {
  flags.add_switch(
      "--volumes", options.volumes,
      "the store grows, churns and shrinks on small volumes, with the servers' rule for snapshots");
  flags.add_switch(
      "--ailing", options.ailing,
      "slow disks, overload, bursts of costly reads, and a replica whose memory is damaged");
  flags.finally([&options]() -> std::string {
    if (options.ailing && !options.scenario.empty()) {
      return "--ailing: can't be combined with --scenario, because it draws its own faults";
    }
    if (options.volumes && !options.scenario.empty()) {
      return "--volumes: can't be combined with --scenario, which sets its own disks";
    }
    return "";
  });
}

void add_runner_flags(auto& flags, RunnerOptions& options) {
  add_seed_flags(flags, options);
  add_machine_flags(flags, options);
}

}  // namespace kv::sim
