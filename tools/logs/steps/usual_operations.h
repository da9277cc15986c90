// Finds one typical write and one typical read of a run, with their steps and costs. The comparison
// of phases begins with them.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "tools/logs/model/run_log.h"
#include "tools/logs/steps/scene.h"

namespace kv::logs {

/// The maximum line width of `quintet compare`.
inline constexpr std::size_t comparison_columns = 80;

struct UsualOperation {
  Scene scene;
  /// How many of the scene's messages only carried the request to the leader or coordinator, or
  /// carried the result back. The protocol itself needs the others.
  std::uint32_t forwarding = 0;
  /// Why the operation did not have the usual number of messages and syncs, such as "the acceptor
  /// of node 2 was dead". Empty if the cost is the usual one.
  std::string fault;
  Interval when{};  // from its request to its last step at any replica
  int score = 0;    // how typical the operation is; more is better
};

/// The typical write and read of a run. `write` or `read` is empty if the logs don't show the
/// steps of any such operation.
struct UsualOperations {
  /// The search considers only this many writes and this many reads from the start of each
  /// server's log. Operations that ran during a fault have a separate limit of the same size.
  static constexpr std::size_t candidates_max = 32;
  /// At most this many log lines from the times of the considered operations are kept.
  static constexpr std::size_t lines_max = 100'000;

  std::uint32_t phase = 0;
  std::string folder{};  // the caller may name the run here
  std::optional<UsualOperation> write{};
  std::optional<UsualOperation> read{};
  std::map<std::string, UsualOperation> puts{};  // the best PUT of each title, such as "PUT a 1"
};

/// Picks a typical write and a typical read from these log files. `run` must already have seen all
/// their lines. The search prefers operations that ran without a fault and in which all replicas
/// took part, then a PUT to other writes, then whole lines, and then operations that were sent to
/// the leader or coordinator. Fails if a file can't be read.
Result<UsualOperations> usual_operations_in(const std::vector<std::string>& files, RunLog run);

/// Returns the title of the best PUT among those that most runs have, or "" if no two share one.
std::string shared_put_of(const std::vector<UsualOperations>& runs);

/// Formats one table of writes and one of reads, with a line for each run: the steps in a few
/// words, and the numbers of messages and syncs. Runs whose phase is not known are left out.
std::string usual_operations_text(const std::vector<UsualOperations>& runs);

}  // namespace kv::logs
