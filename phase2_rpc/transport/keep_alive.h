// Checks whether the other side is alive. After a silence its owner sends a ping, and then some
// bytes must arrive within a timeout.
#pragma once

#include <optional>

#include "common/core/bounded_time.h"
#include "common/core/time.h"

namespace kv::rpc {

class KeepAlive {
 public:
  struct Options {
    Duration silence_max = std::chrono::seconds{10};
    Duration ping_timeout = std::chrono::seconds{5};  // the timeout after the ping
  };
  enum class Verdict : std::uint8_t { alive, ping_now, dead };

  KeepAlive(const Options& options, Instant now)
      : options_{bounded(options.silence_max), bounded(options.ping_timeout)}, heard_at_(now) {}

  void heard(Instant now) {
    heard_at_ = now;
    pinged_at_.reset();
  }

  /// Returns ping_now once for each silence: the caller sends the ping.
  Verdict tick(Instant now) {
    if (now < wake_at()) {
      return Verdict::alive;
    }
    if (pinged_at_) {
      return Verdict::dead;
    }
    pinged_at_ = now;
    return Verdict::ping_now;
  }

  Instant wake_at() const {
    return pinged_at_ ? *pinged_at_ + options_.ping_timeout : heard_at_ + options_.silence_max;
  }

 private:
  Options options_;
  Instant heard_at_;
  std::optional<Instant> pinged_at_;
};

}  // namespace kv::rpc
