// The main function of `phaseN_sim`: runs seeds or a scenario. If one fails, it shrinks the failure
// and prints how to repeat it.
//
// Only this part of common/sim uses processes and files. Each run is a child process, because a
// failed check() aborts its process. The parent survives, and can report and shrink that failure
// like any other.
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <memory>
#include <string>

#include "common/sim/protocol.h"

namespace kv::sim {

struct RunnerOptions {
  std::string program;                // the command's name, for the line that repeats a failure
  std::uint64_t seed = 1;             // the first seed
  std::uint64_t seeds = 1;            // how many seeds to run
  std::string scenario;               // a file; empty: each seed draws its own scenario
  std::string log;                    // a folder for the logs of all nodes; empty: no logs
  std::string failures = "logs/sim";  // a folder for the shrunk scenarios of failures
  std::uint32_t shrink_runs_max = 300;
  std::FILE* out = stdout;
  bool reach_all = false;  // fail if no run reaches one of ProtocolTraits::branches
  /// Each run restores a lost cluster from a backup; this needs an OperatedProtocol.
  bool restores = false;
  bool volumes = false;  // each node's disk has a limited size: see machine/volumes.h
  /// Runs have slow disks, overload, bursts of reads or damaged memory: see machine/ailments.h.
  bool ailing = false;
};

using MakeProtocol = std::function<std::unique_ptr<Protocol>()>;

inline constexpr int exit_all_hold = 0;
inline constexpr int exit_broken = 1;
inline constexpr int exit_wrong_use = 2;  // an invalid scenario, or a log that can't be written
/// The exit status after Ctrl-C or SIGTERM. The program first prints how many seeds it has
/// finished.
inline constexpr int exit_interrupted = 130;

/// Returns the exit status. Prints results to `options.out`, and usage errors to standard error.
int run_simulations(const ProtocolTraits& traits, const MakeProtocol& make,
                    const RunnerOptions& options);

}  // namespace kv::sim
