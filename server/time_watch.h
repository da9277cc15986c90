// Tells the operator that the store's time is ahead of the clocks (kv/items/store_time.h).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>

#include "common/kv/service.h"
#include "common/os/log.h"
#include "common/os/metric.h"
#include "common/os/net/event_loop.h"

namespace kv::server {

/// Create and start it before its loop runs.
class TimeWatch {
 public:
  static constexpr std::uint64_t warned_ms = 1000;
  static constexpr Duration check_every = std::chrono::seconds{1};
  /// The time can be ahead for weeks.
  static constexpr Duration warn_every = std::chrono::hours{1};

  /// `ahead_ms` may be empty. Then a local service has the time of this process, and any other
  /// service is never ahead.
  TimeWatch(host::EventLoop& loop, host::Log& log, Service& service,
            std::function<std::uint64_t()> ahead_ms);

  void start() { alarm_.arm(check_every); }
  /// Any thread may call it.
  host::Metric metric() const;

 private:
  void check();

  host::Log& log_;
  Service& service_;
  std::function<std::uint64_t()> ahead_ms_;
  Instant warn_at_{};
  host::Alarm alarm_;
};

}  // namespace kv::server
