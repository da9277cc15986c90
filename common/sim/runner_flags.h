// The flags that all phaseN_sim programs share.
#pragma once

#include "common/core/result.h"
#include "common/sim/runner.h"

namespace kv::sim {

// `flags` is a host::Flags. The functions are templates, because the simulator must not include the
// host's headers.

void add_seed_flags(auto& flags, RunnerOptions& options) {
  flags.add("--seed", options.seed, {}, "the random seed of the first run");
  flags.add("--seeds", options.seeds, {.least = 1},
            "how many runs to play, with consecutive seeds");
  flags.add("--scenario", options.scenario, "plays this scenario file instead of a random scenario",
            "FILE");
  flags.allow_once("--scenario");
  flags.add("--log", options.log, "writes the log of every node into this folder", "DIR");
  flags.add("--shrink", options.shrink_runs_max, {},
            "the most runs to spend on making a failing scenario smaller");
  flags.add_switch("--reach-all", options.reach_all,
                   "fails unless each limit, rare branch and pair of features occurs in some run");
}

void add_machine_flags(auto& flags, RunnerOptions& options) {
  flags.add_switch(
      "--volumes", options.volumes,
      "limits each node's disk space, while the store grows, is overwritten and shrinks");
  flags.add_switch(
      "--ailing", options.ailing,
      "adds slow disks, overload, bursts of costly reads, or damage to a replica's memory");
  flags.finally([&options]() -> Result<> {
    if (options.ailing && !options.scenario.empty()) {
      return Error{
          "--ailing: can't be combined with --scenario, because --ailing draws its own faults; "
          "leave out one of the two flags"};
    }
    if (options.volumes && !options.scenario.empty()) {
      return Error{
          "--volumes: can't be combined with --scenario, which sets its own disks; leave out "
          "--volumes, and write planned= or volume_bytes= on the scenario's 'disk' line"};
    }
    return {};
  });
}

void add_runner_flags(auto& flags, RunnerOptions& options) {
  add_seed_flags(flags, options);
  add_machine_flags(flags, options);
}

}  // namespace kv::sim
