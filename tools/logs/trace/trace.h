// Finds an operation's path through all nodes in the logs.
//
// A line belongs to an operation if it has its op=, or if it is about the operation's transaction
// or entry (see trace_entry.h). The elections and faults that happened meanwhile are added.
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
  static constexpr std::size_t steps_max = 400'000;     // the limit for all operations together
  static constexpr std::size_t way_steps_max = 20'000;  // the limit for one operation
  static constexpr std::size_t ties_max = 64;  // the most transactions or entries of one operation
  /// The most lines about elections and faults.
  static constexpr std::size_t meanwhile_max = 100'000;
  /// For each entry, at most this many lines with the same node, event, sender and round are kept.
  static constexpr std::size_t candidates_max = 4;

  /// Prepares to trace the operations `ops`. Only servers of `phase` count, or all servers if it is
  /// 0.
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
    std::map<std::string, std::size_t> counts;  // see candidates_max
  };
  struct Way {
    std::vector<Step> own;
    std::uint32_t phase = 0;  // the phase of the servers that logged the operation
    Interval when;            // lines without the operation's ID count only in this time
    std::vector<Step> of_transactions;
    std::map<std::uint64_t, Entry> entries;  // by slot or index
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
  /// The last round in which each node proposed something.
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
