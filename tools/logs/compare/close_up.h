// Detailed views of operations. A close-up shows one operation's steps on all nodes, and explains
// the operation's latency.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "tools/logs/compare/compare_group.h"
#include "tools/logs/steps/usual_operations.h"
#include "tools/logs/trace/trace.h"

namespace kv::logs {

struct CloseUp {
  Notable operation;
  std::string words;    // a description of all waits of the operation
  std::string command;  // the command that prints its trace; empty if the operation has no ID
  std::uint32_t nodes = 1;
  std::vector<Step> steps;
  std::string folder{};   // the folder of the operation's run
  bool is_usual = false;  // true for the operations of usual_operations_in()
};

/// Finds the steps of `operations` in the logs of their run. If only an operation's ID is given,
/// its verb, key, times and result are taken from the servers' logs. Times in the descriptions
/// count from `zero`, or else from the first request. Fails if a file can't be read.
Result<std::vector<CloseUp>> look_closely(const Group& run, const std::vector<Notable>& operations,
                                          std::optional<Micros> zero = {});

/// Returns the lines of the run's server.txt, from its start until after these operations. Fails if
/// a file can't be read.
Result<std::vector<std::string>> read_server_text(const Group& run, const UsualOperations& usual);

/// Returns close-ups of the slowest operations of the run in `folder`, and of one or two that were
/// refused or have an unknown outcome.
///
/// The result is empty if the folder is missing, or if the servers did not log at level debug.
/// Fails if a file can't be read.
Result<std::vector<CloseUp>> read_close_ups(const std::string& folder);

/// `quintet judge` writes this file into the folder of a run. It holds the messages around a wrong
/// answer, as log lines.
inline constexpr std::string_view proof_steps_file = "proof.steps";

/// Reads `proof_steps_file`. The result is empty if the run is linearizable or has no such file.
/// Fails if the file can't be read.
Result<std::vector<Step>> read_steps_around_proof(const Group& run);

}  // namespace kv::logs
