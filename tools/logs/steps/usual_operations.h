// One write and one read of a run, with their steps and costs. They open the comparison of phases.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "common/core/result.h"
#include "tools/logs/steps/scene.h"

namespace kv::logs {

/// Nothing: the logs have the steps of none.
struct UsualOperations {
  /// It looks at so many writes, and at so many reads, from the start of each server's log.
  static constexpr std::size_t candidates_max = 16;
  static constexpr std::size_t lines_max = 100'000;  // around them

  std::uint32_t phase = 0;
  std::optional<Scene> write;
  std::optional<Scene> read;
};

/// It prefers operations that all replicas took part in, and then those that were sent to the
/// leader or coordinator. Only servers of `phase` count; 0: any. It fails if a file can't be read.
Result<UsualOperations> usual_operations_in(const std::vector<std::string>& files,
                                            std::uint32_t phase);

/// Two tables, with a line for each run: the steps in a few words, the messages and the syncs. Runs
/// without a phase are left out.
std::string usual_operations_text(const std::vector<UsualOperations>& runs);

}  // namespace kv::logs
