// Timestamps and time intervals, as all log tools use them.
#pragma once

#include <cstdint>

namespace kv::logs {

/// Microseconds since 1970.
using Micros = std::int64_t;

struct Interval {
  Micros begin = 0;
  Micros end = 0;

  bool has(Micros at) const { return at >= begin && at <= end; }
  bool operator==(const Interval&) const = default;
};

inline constexpr Interval all_time{INT64_MIN, INT64_MAX};

}  // namespace kv::logs
