// Finds an operation's path through all nodes in the logs.
//
// A log line belongs to an operation if its `op=` field has the operation's ID, or if it is about
// the operation's transaction or log entry (see trace_entry.h). The path also includes the
// elections and faults that happened during the operation.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "tools/logs/files/log_lines.h"
#include "tools/logs/files/log_time.h"
#include "tools/logs/files/seen_lines.h"
#include "tools/logs/model/step.h"

namespace kv::logs {

/// The paths of several operations, read together.
class Traces {
 public:
  /// The most steps kept for all operations together.
  static constexpr std::size_t steps_max = 400'000;
  static constexpr std::size_t way_steps_max = 20'000;  // the most steps kept for one operation
  /// The most transactions, and the most log entries, that are followed for one operation.
  static constexpr std::size_t ties_max = 64;
  /// At most this many log lines about elections and faults are kept.
  static constexpr std::size_t meanwhile_max = 100'000;
  /// For each traced log entry, at most this many lines are kept that have the same node, event,
  /// sender, and ballot or term.
  static constexpr std::size_t candidates_max = 4;

  /// Prepares to trace the operations with the IDs `ops`. Lines of servers of another phase than
  /// `phase` are ignored, unless `phase` is 0.
  explicit Traces(const std::vector<std::string>& ops, std::uint32_t phase = 0);
  Traces(const Traces&) = delete;
  Traces& operator=(const Traces&) = delete;

  /// Reads each file twice, because any file can have the line that connects an operation to lines
  /// without its ID. Fails if a file can't be read.
  Result<> read(const std::vector<std::string>& files);

  /// Returns the operation's steps in time order. Faults are included only from shortly before the
  /// first step until the last step.
  std::vector<Step> steps_of(std::string_view op) const;

 private:
  struct Entry {
    std::vector<Step> candidates;
    /// How many lines were seen for each combination of node, event, sender, and ballot or term.
    /// `candidates_max` limits how many of them are kept.
    std::map<std::string, std::size_t> counts;
  };
  struct Way {
    std::vector<Step> own;
    std::uint32_t phase = 0;  // the phase of the servers that logged the operation
    /// Lines without the operation's ID can belong to it only within this interval.
    Interval when;
    std::vector<Step> of_transactions;
    std::map<std::uint64_t, Entry> entries;  // the operation's log entries, by their slot or index
  };

  bool counts(const LineHead& head) const;
  void own_line(Micros at, std::string_view text);
  void find_ties(Way& way);
  void other_line(Micros at, std::string_view text);
  void entry_line(Micros at, std::string_view fields, const EventType& type);
  void keep(Step step, std::vector<Step>& steps);
  void add_meanwhile(const Way& way, std::vector<Step>& steps) const;

  const std::uint32_t phase_;
  std::map<std::string, Way, std::less<>> ways_;
  std::multimap<std::string, Way*, std::less<>> transactions_;
  std::vector<Way*> with_entries_;
  /// The last ballot or term in which each node proposed a log entry.
  std::map<std::uint32_t, std::string> rounds_;
  std::vector<Step> meanwhile_;
  std::size_t steps_ = 0;
  SeenLines seen_;
};

/// Formats the steps as text, with a line for each step and a column for each node.
std::string to_text(const std::vector<Step>& steps, std::uint32_t nodes);

/// Returns a warning if a client's answer comes before its request, which means that a clock was
/// set back. Otherwise returns an empty string.
std::string wrong_clock(const std::vector<Step>& steps);

}  // namespace kv::logs
