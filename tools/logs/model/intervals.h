// Sets of times, as lists of intervals.
#pragma once

#include <vector>

#include "tools/logs/files/log_time.h"

namespace kv::logs {

/// Sorts them, and joins those that overlap. Intervals that only touch stay apart.
std::vector<Interval> united(std::vector<Interval> intervals);

/// As united(), but it also joins intervals that only touch.
std::vector<Interval> merged(std::vector<Interval> intervals);

/// The parts of `wholes` that lie outside `holes`, which are sorted by their begins. An interval
/// without a length stays unless it lies inside a hole.
std::vector<Interval> without(const std::vector<Interval>& wholes,
                              const std::vector<Interval>& holes);

/// Whether one of `wholes`, which are sorted and apart, contains all of `part`.
bool covers(const std::vector<Interval>& wholes, const Interval& part);

Micros total_length(const std::vector<Interval>& intervals);

inline bool overlap(const Interval& one, const Interval& other) {
  return one.begin <= other.end && other.begin <= one.end;
}

}  // namespace kv::logs
