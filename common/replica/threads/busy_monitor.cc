#include "common/replica/threads/busy_monitor.h"

#include <algorithm>

#include "common/os/clock.h"
#include "common/os/process/thread_name.h"

namespace kv::host {

void BusyMonitor::start(PeerTransport& transport, Threaded* threaded) {
  thread_ = std::thread{[this, &transport, threaded] {
    name_this_thread("busy");
    run(transport, threaded);
  }};
}

void BusyMonitor::stop() {
  if (!thread_.joinable()) {
    return;
  }
  {
    const MutexLock lock{mutex_};
    must_end_ = true;
  }
  wakes_.notify_one();
  thread_.join();
}

void BusyMonitor::run(PeerTransport& transport, Threaded* threaded) {
  WorkMeter::Reading reading;
  do {
    const Instant now = run_now();
    reading = meter_.read(now);
    Duration length = threaded != nullptr ? threaded->look_at_threads(now) : Duration{};
    if (reading.state == WorkMeter::State::busy) {
      length = std::max(length, reading.length);
      if (threaded != nullptr) {
        threaded->on_busy_host(reading.length);
      }
    }
    if (length > Duration{}) {
      transport.send_busy(length);
    }
  } while (sleep_until(reading.next));
}

/// Returns false if the thread must end.
bool BusyMonitor::sleep_until(Instant time) {
  MutexLock lock{mutex_};
  return !wakes_.wait_until(lock, steady_time_of(time),
                            [this]() QUINTET_REQUIRES(mutex_) { return must_end_; });
}

}  // namespace kv::host
