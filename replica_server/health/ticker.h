// Calls a function again and again, on a thread of its own.
#pragma once

#include <condition_variable>
#include <functional>
#include <thread>

#include "common/core/mutex.h"
#include "common/core/time.h"

namespace kv::rpc {

/// Call start() and stop() from one thread.
class Ticker {
 public:
  Ticker() = default;
  Ticker(const Ticker&) = delete;
  Ticker& operator=(const Ticker&) = delete;
  ~Ticker() { stop(); }

  /// A pause precedes each call. Throws std::system_error if the system refuses the thread.
  void start(const char* thread_name, Duration pause, std::function<void()> tick);
  /// Waits for the call that is running. Returns whether the thread ran.
  bool stop();

 private:
  bool rest(Duration pause);

  Mutex mutex_;
  std::condition_variable woken_;
  bool stopping_ QUINTET_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace kv::rpc
