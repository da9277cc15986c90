// Limits the writes that a host has in flight in its protocol, so that each write ends before its
// timeout.
//
// Queues are limited in bytes, but deadlines are in seconds. Without this window, an overloaded
// protocol would execute every write just after its client has given up. So the bytes in flight may
// not exceed the bytes that succeeded within the last 1 to 2 s, the *horizon*. By Little's law, a
// write then stays in the protocol for about one horizon. While writes take less time than that,
// the window grows.
//
// The class does no I/O and reads no clock. Use it from one thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>

#include "common/core/time.h"
#include "common/replica/loop/input_queue.h"

namespace kv::host {

class WriteWindow {
 public:
  static constexpr std::size_t bytes_min_default = std::size_t{1024} * 1024;
  static constexpr Duration horizon_min = std::chrono::seconds{1};
  /// The horizon's upper limit. The protocols abandon a write after about 4 s, and creating a new
  /// segment can take half of that time.
  static constexpr Duration horizon_max = std::chrono::seconds{2};
  /// After the host's input queue was full, writes wait only this long. The queue then drains, so
  /// reads get in. A refusal that this short wait causes must not renew it, or one burst would make
  /// the replica refuse a steady load for ever.
  static constexpr Duration short_wait = std::chrono::milliseconds{500};
  static constexpr Duration short_waits_last = std::chrono::seconds{5};

  /// A write or a group that is in flight.
  struct Entry {
    std::size_t bytes = 0;
    Instant since{};
  };

  /// `timeout` is the timeout of a request. The window is never full while fewer than `bytes_min`
  /// bytes are in flight.
  WriteWindow(Duration timeout, std::size_t bytes_min) : timeout_(timeout), bytes_min_(bytes_min) {}

  /// Call it at the beginning of each turn of the host's loop. `slow_write` is how long a single
  /// write may take because disks are slow. The period over which successful writes are counted
  /// (the horizon) must be longer than that, or the window could not grow.
  void advance(Instant now, Duration slow_write);

  /// True if `write` must wait because too many bytes of writes are in flight.
  bool is_full_for(const WaitingRequest& write) const;
  Entry enter(const WaitingRequest& write);
  void leave(const Entry& entry, bool has_succeeded);

  /// Returns how long a write may wait, from its submission on.
  Duration wait_max() const;
  void begin_short_waits() { short_waits_until_ = now_ + short_waits_last; }
  /// True if no write has succeeded for a whole timeout. The cause of the waiting is then not
  /// overload, but for example an election.
  bool is_stalled() const { return succeeded_at_ < now_ - timeout_; }

 private:
  /// The total size of the writes that succeeded within one interval of a few milliseconds.
  struct Successes {
    Instant since;
    std::size_t bytes = 0;
  };

  bool has_short_waits() const { return now_ < short_waits_until_; }
  std::size_t weight_of_success(const Entry& entry) const;

  const Duration timeout_;
  const std::size_t bytes_min_;
  Instant now_{};
  Duration horizon_ = horizon_min;
  std::size_t in_flight_bytes_ = 0;
  std::deque<Successes> successes_;  // the successful writes of the last `horizon_`, oldest first
  std::size_t succeeded_bytes_ = 0;  // the sum of `successes_`
  Instant succeeded_at_ = Instant::min();
  Instant short_waits_until_{};
};

}  // namespace kv::host
