// Limits the writes that a host has in its protocol, so that each of them ends in time.
//
// Queues are limited in bytes, and deadlines in seconds. Without this limit, an overloaded protocol
// executes every write just after its client has given up. So the bytes in flight may not exceed
// the bytes that succeeded within the *horizon*. By Little's law, a write then stays in the
// protocol for about one horizon. While writes take less time than that, the window grows.
//
// The class does no I/O, and is told the time. Use it from one thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>

#include "common/core/time.h"
#include "common/replica/loop/input_queue.h"

namespace kv::host {

class WriteWindow {
 public:
  static constexpr std::size_t bytes_least_default = std::size_t{1024} * 1024;
  static constexpr Duration horizon_least = std::chrono::seconds{1};
  /// The protocols give a write up after about 4 s, and a new segment can take half of that.
  static constexpr Duration horizon_max = std::chrono::seconds{2};
  /// After a refusal, writes wait only this long. The queue then drains, so the cluster takes new
  /// writes soon after the load has ended.
  static constexpr Duration short_wait = std::chrono::milliseconds{500};
  static constexpr Duration short_waits_last = std::chrono::seconds{5};

  /// A write or a group that is in flight.
  struct Entry {
    std::size_t bytes = 0;
    Instant since{};
  };

  /// `timeout` is that of a request. The window is never full below `bytes_least`.
  WriteWindow(Duration timeout, std::size_t bytes_least)
      : timeout_(timeout), bytes_least_(bytes_least) {}

  /// Call it at the beginning of each turn. `slow_write` is how long a single write may take
  /// because disks are slow. The horizon must outlast that, or the window could not grow.
  void advance(Instant now, Duration slow_write);

  /// True if `write` must wait.
  bool is_full_for(const WaitingRequest& write) const;
  Entry enter(const WaitingRequest& write);
  void leave(const Entry& entry, bool has_succeeded);

  /// Returns how long a write may wait, from its submission on.
  Duration wait_max() const;
  void begin_short_waits() { short_waits_until_ = now_ + short_waits_last; }
  /// True if no write has succeeded for a whole timeout. Writes then wait for another reason than
  /// overload, such as an election.
  bool is_stalled() const { return succeeded_at_ < now_ - timeout_; }

 private:
  /// The successes of a short time.
  struct Successes {
    Instant since;
    std::size_t bytes = 0;
  };

  bool has_short_waits() const { return now_ < short_waits_until_; }
  std::size_t weight_of_success(const Entry& entry) const;

  const Duration timeout_;
  const std::size_t bytes_least_;
  Instant now_{};
  Duration horizon_ = horizon_least;
  std::size_t in_flight_bytes_ = 0;
  std::deque<Successes> successes_;  // within the horizon
  std::size_t succeeded_bytes_ = 0;  // their sum
  Instant succeeded_at_ = Instant::min();
  Instant short_waits_until_{};
};

}  // namespace kv::host
