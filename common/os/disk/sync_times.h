// A histogram of the times in which the journal wrote and synced its batches.
#pragma once

#include <array>
#include <vector>

#include "common/core/time.h"
#include "common/os/counter.h"
#include "common/os/metric.h"

namespace kv::host {

/// One thread adds, any thread reads.
class SyncTimes {
 public:
  void add(Duration took);
  /// As `sync_seconds`.
  void append_to(std::vector<Metric>& metrics) const;

 private:
  static constexpr std::array bounds_us{
      100,    250,     500,     1'000,   2'500,     5'000,     10'000,    25'000,
      50'000, 100'000, 250'000, 500'000, 1'000'000, 2'500'000, 5'000'000, 10'000'000};

  std::array<Counter, bounds_us.size() + 1> buckets_;  // the last has no bound
  Counter sum_us_;
};

}  // namespace kv::host
