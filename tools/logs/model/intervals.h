// Sets of times, as lists of intervals.
#pragma once

#include <vector>

#include "tools/logs/files/log_time.h"

namespace kv::logs {

/// Sorts the intervals, and joins those that overlap. Intervals that only touch stay apart.
std::vector<Interval> united(std::vector<Interval> intervals);

/// Like united(), but also joins intervals that only touch.
std::vector<Interval> merged(std::vector<Interval> intervals);

/// Returns the parts of `wholes` that lie outside `holes`. `holes` must be sorted by begin. An
/// interval of length zero is kept unless it lies inside a hole.
std::vector<Interval> without(const std::vector<Interval>& wholes,
                              const std::vector<Interval>& holes);

/// Whether one of `wholes` contains all of `part`. `wholes` must be sorted, and must not overlap.
bool covers(const std::vector<Interval>& wholes, const Interval& part);

Micros total_length(const std::vector<Interval>& intervals);

inline bool overlap(const Interval& one, const Interval& other) {
  return one.begin <= other.end && other.begin <= one.end;
}

}  // namespace kv::logs
