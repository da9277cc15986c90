// The course asks students to kill a server by hand, send requests, and restart the server. This
// file finds the results in the logs: what happened to writes and reads while the server was down,
// and whether earlier writes survived its restart. For a script, it also finds each line's result.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/compare/compare_group.h"

namespace kv::logs {

/// A line of a script, with its result in one run. The texts are printable.
struct PlayedLine {
  enum class Kind : std::uint8_t { operation, transport, fault };

  Kind kind = Kind::operation;
  std::uint64_t number = 0;  // in the script's file
  std::string text{};
  std::string result{};  // "OK", a value, "refused" or "4 of 5 up"
  std::string reason{};  // empty if the result needs none
  Micros ended_at = 0;
};

struct PlayedScript {
  std::string folder;
  std::vector<PlayedLine> lines{};  // empty if no script has played the run
  std::uint64_t length = 0;         // more than the size of `lines` if the script was interrupted
};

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
  PlayedScript script;
  bool has_control = true;           // `quintet ctl` can reach the run's latest servers
  std::uint64_t other_failures = 0;  // operations that failed while no server was down

  static bool is_tried(const Cell& cell) { return cell.size() > cell.count(dead_replica); }
  bool is_complete() const {
    return is_tried(writes) && is_tried(reads) && is_tried(earlier_writes);
  }
};

/// Reads the run's last script from the logs of its cluster and its client.
PlayedScript script_in(const Group& run);

/// Counts how writes and reads ended while a server was down, and whether earlier writes survived
/// its restart. A server counts as down after a crash, and while all servers are stopped. The
/// lines of `script` that miss an earlier write get the result "lost".
Experiment experiment_in(const Group& run, PlayedScript script);

/// Returns the words for a cell: {"not tried"}, or {"refused"}, or {"2 done", "1 refused"}.
std::vector<std::string> words_of(const Experiment::Cell& cell);

}  // namespace kv::logs
