// Finds the places in log files where the clock was set back. A line there has an earlier time than
// the line before it, so the times around it don't show the order of events.
//
// Lines can be out of order for other reasons too: threads and processes buffer their lines, and
// users join files. So only a jump that buffering does not explain counts as a step.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/model/step.h"

namespace kv::logs {

struct ClockStep {
  /// The times that occur twice: from the line after the step to the line before it. The real step
  /// is larger, by the time that has passed between these two lines.
  Interval when;
  std::uint64_t line = 0;   // the number of the line after the step
  bool of_clients = false;  // otherwise a server or the cluster wrote the two lines
  bool is_certain = false;  // otherwise the lines may just be out of order, as in joined logs
};

/// Returns "the clock was set back by at least 1.7 s".
std::string set_back_text(const Interval& when);

class ClockSteps {
 public:
  static constexpr std::size_t steps_max = 10'000;  // further steps are ignored

  void begin_file() { writers_.clear(); }
  /// Pass each line of the file in the file's order, but no copies of lines.
  void add(Micros at, std::string_view text, const LineHead& head, std::uint64_t line = 0);
  /// Call this if other evidence proves a step just before the time `at`. Makes the latest step
  /// certain, or returns false if the order of the lines has shown no such step.
  bool confirm(Micros at);

  const std::vector<ClockStep>& all() const { return steps_; }
  /// Returns the sorted times that occur twice, by the lines of servers and of the cluster.
  std::vector<Interval> times_of_servers() const;

 private:
  struct Writer {   // a server, the cluster, or all clients together
    Micros at = 0;  // `at`, `event` and `client` describe the writer's latest line
    Event event = Event::other;
    std::string client;
    bool keeps_order = false;
  };

  std::map<std::pair<Author, std::uint32_t>, Writer> writers_;
  std::vector<ClockStep> steps_;
};

}  // namespace kv::logs
