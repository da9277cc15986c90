// Finds one typical write and one typical read of a run, with their steps and costs. The comparison
// of phases begins with them.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "tools/logs/model/run_log.h"
#include "tools/logs/steps/scene.h"

namespace kv::logs {

/// The maximum line width of `quintet compare`.
inline constexpr std::size_t comparison_columns = 80;

/// The typical write and read of a run. `write` or `read` is empty if the logs have the steps of no
/// such operation.
struct UsualOperations {
  /// The search considers this many writes and this many reads, from the start of each server's
  /// log. Operations that met a fault are counted separately.
  static constexpr std::size_t candidates_max = 16;
  /// The most log lines that are kept around the candidates.
  static constexpr std::size_t lines_max = 100'000;

  std::uint32_t phase = 0;
  std::optional<Scene> write;
  std::optional<Scene> read;
  // Why the cost is not the usual one: "the acceptor of node 2 was dead". Empty if it is usual.
  std::string write_fault{};
  std::string read_fault{};
};

/// Picks the write and the read. `run` is the finished model of these files. The search prefers
/// operations that met no fault and in which all replicas took part, and among these, operations
/// that were sent to the leader or coordinator. Fails if a file can't be read.
Result<UsualOperations> usual_operations_in(const std::vector<std::string>& files, RunLog run);

/// Formats two tables, with a line for each run: the steps in a few words, the messages and the
/// syncs. Runs without a phase are left out.
std::string usual_operations_text(const std::vector<UsualOperations>& runs);

}  // namespace kv::logs
