// Detailed views of operations: the steps of each on all nodes, and why it took so long.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "tools/logs/compare/compare_group.h"
#include "tools/logs/trace/operation_way.h"
#include "tools/logs/trace/trace.h"

namespace kv::logs {

struct CloseUp {
  Notable operation;
  Part cause;           // the longest wait
  std::string words;    // all its waits
  std::string command;  // shows it in a terminal; empty: the operation has no ID
  std::uint32_t nodes = 1;
  std::vector<Step> steps;
  bool is_usual = false;  // see read_close_ups()
};

/// Looks for `operations` in the logs of their run. If only the ID of an operation is given, the
/// servers' logs describe it. The words count times from `zero`, or else from the first request.
/// Fails if a file can't be read.
Result<std::vector<CloseUp>> look_closely(const Group& run, const std::vector<Notable>& operations,
                                          std::optional<Micros> zero = {});

/// The slowest operations of the run in `folder`, one or two that were refused or ended unknown,
/// and last the usual put and get. Usual is the one with the median latency among those during
/// which no replica, role or link had a fault. Empty if there is no such folder, or its servers did
/// not log at debug. Fails if a file can't be read.
Result<std::vector<CloseUp>> read_close_ups(const std::string& folder);

/// In the folder of a run: the messages around a wrong answer, as lines of a log. `quintet judge`
/// writes it.
inline constexpr std::string_view proof_steps_file = "proof.steps";

/// Empty if the run is linearizable, or has no such file. Fails if that can't be read.
Result<std::vector<Step>> read_steps_around_proof(const Group& run);

}  // namespace kv::logs
