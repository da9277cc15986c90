// The times in which the logs of a run's servers lack lines: a server logged only a sample (see
// LogSample), or it dropped lines.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/logs/files/log_time.h"
#include "tools/logs/model/event.h"

namespace kv::logs {

class SkippedLines {
 public:
  /// Beyond that number, the last time grows.
  static constexpr std::size_t times_max = 20'000;

  /// Takes the lines of each server in their order. Other events than the notices and `started`
  /// change nothing.
  void line(Micros at, std::uint32_t node, Event event, std::string_view fields);

  /// When some server lacks requests and answers. Sorted; the last may end at INT64_MAX.
  std::vector<Interval> without_requests() const { return times_of(Lacks::requests); }
  /// When some server lacks the lines of level debug.
  std::vector<Interval> without_steps() const { return times_of(Lacks::steps); }

 private:
  enum class Lacks : std::uint8_t { requests, steps };

  void add(Lacks lacks, const Interval& time);
  void end(Lacks lacks, std::uint32_t node, Micros at);
  std::vector<Interval> times_of(Lacks lacks) const;

  std::map<Lacks, std::vector<Interval>> ended_;
  std::map<std::pair<Lacks, std::uint32_t>, Micros> skips_since_;  // by node
  std::map<std::uint32_t, Micros> started_;                        // by node
};

}  // namespace kv::logs
