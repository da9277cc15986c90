#include "tools/logs/model/intervals.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "common/core/transformed.h"

namespace kv::logs {
namespace {

// Sorts the intervals, and joins two neighbours if `joins(later begin, earlier end)` holds.
std::vector<Interval> sorted_and_joined(std::vector<Interval> intervals, auto joins) {
  std::ranges::sort(intervals, {}, &Interval::begin);
  std::vector<Interval> all;
  for (const Interval& next : intervals) {
    if (!all.empty() && joins(next.begin, all.back().end)) {
      all.back().end = std::max(all.back().end, next.end);
    } else {
      all.push_back(next);
    }
  }
  return all;
}

}  // namespace

std::vector<Interval> united(std::vector<Interval> intervals) {
  return sorted_and_joined(std::move(intervals), std::less{});
}

std::vector<Interval> merged(std::vector<Interval> intervals) {
  return sorted_and_joined(std::move(intervals), std::less_equal{});
}

std::vector<Interval> without(const std::vector<Interval>& wholes,
                              const std::vector<Interval>& holes) {
  std::vector<Interval> parts;
  for (const Interval& whole : wholes) {
    Interval rest = whole;
    for (const Interval& hole : holes) {
      if (hole.begin < rest.end && hole.end > rest.begin) {
        if (hole.begin > rest.begin) {
          parts.push_back({rest.begin, hole.begin});
        }
        rest.begin = hole.end;
      }
    }
    if (rest.begin < rest.end || rest == whole) {
      parts.push_back(rest);
    }
  }
  return parts;
}

bool covers(const std::vector<Interval>& wholes, const Interval& part) {
  const auto whole = std::ranges::lower_bound(wholes, part.end, {}, &Interval::end);
  return whole != wholes.end() && whole->begin <= part.begin;
}

Micros total_length(const std::vector<Interval>& intervals) {
  return sum_of(intervals, [](const Interval& each) { return each.end - each.begin; });
}

}  // namespace kv::logs
