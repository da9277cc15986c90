// One write and one read of a run, with their steps and costs. They open the comparison of phases.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "tools/logs/model/run_log.h"
#include "tools/logs/steps/scene.h"

namespace kv::logs {

/// The width of all that `quintet compare` prints.
inline constexpr std::size_t comparison_columns = 80;

/// Nothing: the logs have the steps of none.
struct UsualOperations {
  /// It looks at so many writes, and at so many reads, from the start of each server's log.
  /// Those that met a fault count apart.
  static constexpr std::size_t candidates_max = 16;
  static constexpr std::size_t lines_max = 100'000;  // around them

  std::uint32_t phase = 0;
  std::optional<Scene> write;
  std::optional<Scene> read;
  // Why that cost is not the usual one: "the acceptor of node 2 was dead". Empty: it is.
  std::string write_fault{};
  std::string read_fault{};
};

/// `run` is the finished model of these files. It prefers operations that met no fault, and that
/// all replicas took part in. Then it prefers those that were sent to the leader or coordinator. It
/// fails if a file can't be read.
Result<UsualOperations> usual_operations_in(const std::vector<std::string>& files, RunLog run);

/// Two tables, with a line for each run: the steps in a few words, the messages and the syncs. Runs
/// without a phase are left out.
std::string usual_operations_text(const std::vector<UsualOperations>& runs);

}  // namespace kv::logs
