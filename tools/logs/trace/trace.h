// Finds an operation's path through all nodes in the logs.
//
// A log line belongs to an operation if its `op=` field has the operation's ID, or if it is about
// the operation's transaction or log entry (see OperationFinder). The path also includes the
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
#include "tools/logs/files/seen_lines.h"
#include "tools/logs/model/operation_finder.h"

namespace kv::logs {

/// The paths of several operations, read together.
class Traces {
 public:
  /// The most steps kept for all operations together.
  static constexpr std::size_t steps_max = 400'000;
  static constexpr std::size_t way_steps_max = 20'000;  // the most steps kept for one operation
  /// At most this many log lines about elections and faults are kept.
  static constexpr std::size_t meanwhile_max = 100'000;

  /// Prepares to trace the operations with the IDs `ops`. Lines of servers of another phase than
  /// `phase` are ignored, unless `phase` is 0.
  explicit Traces(const std::vector<std::string>& ops, std::uint32_t phase = 0);

  /// Reads each file twice, because any file can have the line that connects an operation to lines
  /// without its ID. Fails if a file can't be read.
  Result<> read(const std::vector<std::string>& files);

  /// Returns the operation's steps in time order. Faults are included only from shortly before the
  /// first step until the last step.
  std::vector<Step> steps_of(std::string_view op) const;

 private:
  struct Way {
    std::vector<Step> own;
    std::vector<Step> of_attempts;  // the lines without the operation's ID
  };

  void own_line(Micros at, std::string_view text);
  void other_line(Micros at, std::string_view text);
  void keep(Step step, std::vector<Step>& steps);
  void add_meanwhile(const Way& way, std::vector<Step>& steps) const;

  const std::uint32_t phase_;
  std::map<std::string, Way, std::less<>> ways_;
  OperationFinder finder_;
  std::vector<Step> meanwhile_;
  std::size_t steps_ = 0;
  SeenLines seen_;
};

/// Formats the steps as text, with a line for each step and a column for each node. The text ends
/// with a warning if a client's answer precedes its request, because a clock was set back.
std::string to_text(const std::vector<Step>& steps, std::uint32_t nodes);

}  // namespace kv::logs
