// The microseconds of TIME. Scripts use them as unique names, but the store's time has only
// milliseconds, and many scripts share it.
//
// So a job sees this machine's clock as it runs. That is after all writes that it sees. If this
// clock differs from the store's time, the latter counts: it is the median of a cluster's clocks.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "common/core/time.h"

namespace kv::dialects {

class JobClock {
 public:
  /// A cluster's time is behind by the delay of the clocks' reports.
  static constexpr Duration lead_max = std::chrono::milliseconds{100};

  /// Reserves a microsecond for each of `jobs`, and returns the first. The store gave its time at
  /// most `age` ago. All times are UTC since 1970.
  Duration reserve(std::size_t jobs, Duration own, std::uint64_t store_ms, Duration age) {
    const Duration earliest = std::chrono::milliseconds{store_ms};
    const Duration latest = earliest + age + lead_max;
    const bool agrees = earliest <= own && own <= latest;
    Duration now = agrees ? own : earliest + own % std::chrono::milliseconds{1};
    if (next_ <= latest + lead_max) {  // otherwise the clocks were set back
      now = std::max(now, next_);
    }
    next_ = now + std::chrono::microseconds{jobs};
    return now;
  }

 private:
  Duration next_{};
};

}  // namespace kv::dialects
