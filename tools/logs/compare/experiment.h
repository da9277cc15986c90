// The course asks students to kill a server by hand, send requests, and restart the server. This
// file finds the results in the logs: what happened to writes and reads while the server was down,
// and whether earlier writes survived its restart.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/compare/compare_group.h"

namespace kv::logs {

struct Experiment {
  /// One cell of the table: how often each outcome, such as "refused", occurred. The cell is empty
  /// if the user did not try that kind of operation.
  using Cell = std::map<std::string_view, std::uint64_t>;
  /// The outcome of a write that a restart lost in phase 1 or 2, which have no disk.
  static constexpr std::string_view lost_as_expected = "lost, as expected";
  /// The outcome of a request to a replica that was down. It says nothing about the cluster.
  static constexpr std::string_view dead_replica = "dead replica";

  Cell writes;
  Cell reads;
  /// Whether earlier writes survived a restart. Each read of a key that was written before the
  /// restart counts once.
  Cell earlier_writes;
  bool is_script = false;  // a script has played the run
  /// The sorted times in which the user asked only a dead replica. The chart leaves them blank.
  std::vector<Interval> unasked;
  std::uint64_t other_failures = 0;  // operations that failed while no server was down

  static bool is_tried(const Cell& cell) { return cell.size() > cell.count(dead_replica); }
  bool is_complete() const {
    return is_tried(writes) && is_tried(reads) && is_tried(earlier_writes);
  }
};

/// Counts how writes and reads ended while a server was down, and whether earlier writes survived
/// its restart. A server counts as down after a crash, and while all servers are stopped.
Experiment experiment_in(const Group& run);

/// Returns the words for a cell: {"not tried"}, or {"refused"}, or {"2 done", "1 refused"}.
std::vector<std::string> words_of(const Experiment::Cell& cell);

}  // namespace kv::logs
