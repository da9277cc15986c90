// The results of the course's experiment in a manual run: what happened to writes and reads while a
// server was down, and whether earlier writes survived its restart.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/compare/compare_group.h"

namespace kv::logs {

struct Experiment {
  /// Counts how often each outcome, such as "refused", occurred. An empty cell was not tried.
  using Cell = std::map<std::string_view, std::uint64_t>;
  /// In a phase without a disk.
  static constexpr std::string_view lost_as_expected = "lost, as expected";

  Cell writes;
  Cell reads;
  Cell earlier_writes;  // one count for each read, after a restart, of an earlier write
  std::uint64_t other_failures = 0;  // failed operations that belong to no cell

  bool is_complete() const { return !writes.empty() && !reads.empty() && !earlier_writes.empty(); }
};

/// Evaluates the run. A server counts as down after a crash, and while all servers are stopped.
Experiment experiment_in(const Group& run);

/// Returns the words for a cell: {"not tried"}, or {"refused"}, or {"2 done", "1 refused"}.
std::vector<std::string> words_of(const Experiment::Cell& cell);

}  // namespace kv::logs
