// The lines of a run's logs in the order of their times, and the messages in them.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/log_time.h"
#include "tools/logs/trace/trace_step.h"

namespace kv::logs {

struct TimedLine {
  Micros at = 0;
  std::string text;
  bool is_taken = false;  // for the owner of the lines
};

/// Sorted by time.
using LogWindow = std::span<const TimedLine>;

LogWindow part_of(LogWindow lines, const Interval& when);

/// The field as it is written. Empty if there is none.
std::string_view field_of(const Step& step, std::string_view name);
/// 0 if there is none.
std::uint64_t number_in(const Step& step, std::string_view name);

/// A message between replicas, from its `send` line, its `receive` line, or both.
struct LoggedMessage {
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  std::string name;
  Step line;  // the first of the two
  std::optional<Micros> arrived_at{};

  Micros sent_at() const { return line.at; }
};

/// Nothing if the step is neither `send` nor `receive`, or has no name.
std::optional<LoggedMessage> message_of(Step step);

/// What the servers' logs have besides the steps of operations.
struct HostLines {
  std::vector<LoggedMessage> messages;  // in the order of sending
  std::vector<Step> syncs;
  std::vector<Step> connections;  // `connected`, and the requests
};
HostLines host_lines_in(LogWindow lines);

}  // namespace kv::logs
