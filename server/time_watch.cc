#include "server/time_watch.h"

#include <utility>

#include "common/os/clock.h"
#include "common/wire/logfmt.h"
#include "server/store/local_time.h"

namespace kv::server {

TimeWatch::TimeWatch(host::EventLoop& loop, host::Log& log, Service& service,
                     std::function<std::uint64_t()> ahead_ms)
    : log_(log),
      service_(service),
      ahead_ms_(std::move(ahead_ms)),
      alarm_(loop, [this] { check(); }) {
  if (!ahead_ms_) {
    ahead_ms_ = [is_local = service.local() != nullptr] {
      return is_local ? local_time().ahead_ms() : 0;
    };
  }
}

host::Metric TimeWatch::metric() const {
  return {.kind = host::Metric::Kind::gauge,
          .name = "time_ahead_seconds",
          .help = "How far the store's time is ahead of the clocks, after they were set back",
          .value = static_cast<double>(ahead_ms_()) / 1000};
}

void TimeWatch::check() {
  alarm_.arm(check_every);
  const std::uint64_t ahead_ms = ahead_ms_();
  if (ahead_ms < warned_ms) {
    warn_at_ = {};
    return;
  }
  if (host::run_now() < warn_at_) {
    return;
  }
  warn_at_ = host::run_now() + warn_every;
  const bool goes_on =
      service_.local() != nullptr || has(service_.store_level(), Feature::kept_time);
  host::LogWriter{log_}.write(
      Level::warn,
      wire::LogFields{}
          .add(wire::Event::time_ahead)
          .add("ahead_ms", ahead_ms)
          .add("why", goes_on ? "the clocks were set back: the store's time is ahead of "
                                "them, and lifetimes go on by the monotonic clock"
                              : "the clocks were set back, and nothing expires until they "
                                "have caught up: raise the feature level with `ctl upgrade`")
          .text());
}

}  // namespace kv::server
