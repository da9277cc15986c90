#include "tools/logs/skipped_lines.h"

#include <algorithm>

#include "tools/logs/files/log_lines.h"
#include "tools/logs/intervals.h"

namespace kv::logs {

void SkippedLines::line(Micros at, std::uint32_t node, Event event, std::string_view fields) {
  const auto lacks = [fields] {
    return find_field(fields, "of") == "debug" ? Lacks::steps : Lacks::requests;
  };
  if (event == Event::skips_lines) {
    skips_since_.try_emplace({lacks(), node}, at);
  } else if (event == Event::skipped_lines) {
    skips_since_.try_emplace({lacks(), node}, started_[node]);  // its begin may be in a lost file
    end(lacks(), node, at);
  } else if (event == Event::dropped_lines) {  // it does not tell since when
    add(Lacks::requests, {started_[node], at});
    add(Lacks::steps, {started_[node], at});
  } else if (event == Event::started || event == Event::listening) {  // phase 1 logs no start
    end(Lacks::requests, node, at);
    end(Lacks::steps, node, at);
    started_[node] = at;
  }
}

void SkippedLines::end(Lacks lacks, std::uint32_t node, Micros at) {
  if (const auto since = skips_since_.extract({lacks, node})) {
    add(lacks, {since.mapped(), at});
  }
}

void SkippedLines::add(Lacks lacks, const Interval& time) {
  std::vector<Interval>& times = ended_[lacks];
  if (times.size() < times_max) {
    times.push_back(time);
  } else {
    times.back() = {std::min(times.back().begin, time.begin), std::max(times.back().end, time.end)};
  }
}

std::vector<Interval> SkippedLines::times_of(Lacks lacks) const {
  std::vector<Interval> times = ended_.contains(lacks) ? ended_.at(lacks) : std::vector<Interval>{};
  for (const auto& [who, since] : skips_since_) {
    if (who.first == lacks) {
      times.push_back({since, INT64_MAX});
    }
  }
  return united(std::move(times));
}

}  // namespace kv::logs
