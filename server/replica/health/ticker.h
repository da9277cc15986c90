// Calls a function periodically, on a separate thread.
#pragma once

#include <condition_variable>
#include <functional>
#include <thread>

#include "common/core/mutex.h"
#include "common/core/time.h"

namespace kv::server {

/// Call start() and stop() from one thread.
class Ticker {
 public:
  Ticker() = default;
  Ticker(const Ticker&) = delete;
  Ticker& operator=(const Ticker&) = delete;
  ~Ticker() { stop(); }

  /// Starts the thread, which sleeps for `pause` before each call of `tick`. Throws
  /// std::system_error if the system refuses the thread.
  void start(const char* thread_name, Duration pause, std::function<void()> tick);
  /// Stops the thread, and waits for a running call to end. Returns whether the thread was running.
  bool stop();

 private:
  bool sleep_unless_stopping(Duration pause);

  Mutex mutex_;
  std::condition_variable woken_;
  bool stopping_ QUINTET_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace kv::server
