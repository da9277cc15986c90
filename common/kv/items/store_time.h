// The time by which items expire. Usually it is UTC.
//
// It never falls, because a lock would then get a second holder, and expired items would return.
// So after the clocks were set back, the store's time is ahead of them. It then goes on at 15/16 of
// the monotonic clock's rate, until UTC has caught up with it.
//
// Items hold their ends in the store's time. Commands compute in UTC, and translate at the item.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "common/core/time.h"

namespace kv {

class StoreTime {
 public:
  /// While the store's time is ahead, it loses one part in so many.
  static constexpr int slowdown = 16;
  /// A smaller lead counts as none, since the clocks of a cluster differ a little anyway.
  static constexpr Duration ahead_min = std::chrono::milliseconds{100};

  /// Both times count from 1970. A plain UTC converts to a time that is not ahead.
  StoreTime(std::uint64_t now_ms, std::uint64_t ahead_ms = 0)
      : now_ms_(now_ms), ahead_ms_(std::min(ahead_ms, now_ms)) {}
  StoreTime(Duration now, Duration ahead)
      : StoreTime(ms_of(now), ahead < ahead_min ? 0 : ms_of(ahead)) {}

  std::uint64_t now_ms() const { return now_ms_; }
  std::uint64_t ahead_ms() const { return ahead_ms_; }
  std::uint64_t utc_ms() const { return now_ms_ - ahead_ms_; }

  /// Translates an item's end by the present lead. The lead shrinks, so the item lives up to a
  /// fifteenth longer. To allow for that would end it early if the clocks come forward again.
  std::uint64_t from_utc(std::uint64_t end_utc_ms) const { return end_utc_ms + ahead_ms_; }
  std::uint64_t to_utc(std::uint64_t end_ms) const { return end_ms - std::min(end_ms, ahead_ms_); }

 private:
  static std::uint64_t ms_of(Duration time) {
    return static_cast<std::uint64_t>(time / std::chrono::milliseconds{1});
  }

  std::uint64_t now_ms_;
  std::uint64_t ahead_ms_;
};

/// The monotonic time at the slower rate. A store's time that is ahead is this plus a constant.
constexpr Duration slowed(Instant now) {
  return now.time_since_epoch() - now.time_since_epoch() / StoreTime::slowdown;
}

}  // namespace kv
