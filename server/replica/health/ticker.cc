#include "server/replica/health/ticker.h"

#include <utility>

#include "common/os/process/thread_name.h"

namespace kv::server {

void Ticker::start(const char* thread_name, Duration pause, std::function<void()> tick) {
  thread_ = std::thread{[this, thread_name, pause, tick = std::move(tick)] {
    host::name_this_thread(thread_name);
    while (sleep_unless_stopping(pause)) {
      tick();
    }
  }};
}

bool Ticker::stop() {
  {
    const MutexLock lock{mutex_};
    stopping_ = true;
  }
  woken_.notify_one();
  const bool ran = thread_.joinable();
  if (ran) {
    thread_.join();
  }
  return ran;
}

/// Sleeps for `pause`. Returns false if the ticker is stopping.
bool Ticker::sleep_unless_stopping(Duration pause) {
  MutexLock lock{mutex_};
  return !woken_.wait_for(lock, pause, [this]() QUINTET_REQUIRES(mutex_) { return stopping_; });
}

}  // namespace kv::server
