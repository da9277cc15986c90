// The deadline of one operation. The client gives up at its timeout, or soon after a signal.
#pragma once

#include "common/core/time.h"

namespace kv::client {

class CallDeadline {
 public:
  /// `stop` is a descriptor that becomes readable after a signal (end_signal.h).
  CallDeadline(Instant at, int stop) : at_(at), stop_(stop) {}

  Instant at() const { return at_; }
  bool has_passed() const;

  /// Waits until `descriptor` has one of `events` (POLLIN, POLLOUT) or has failed. Returns false if
  /// the deadline or `until` came first. A negative descriptor is never ready.
  bool wait(int descriptor, short events, Instant until = never);

  /// Returns the signal's descriptor, for a caller that waits in another way.
  int stop() const { return stop_; }

 private:
  Instant at_;
  int stop_;  // -1 after the signal
};

}  // namespace kv::client
