// Receives a server's signals on its own thread, and makes sure that SIGTERM and SIGINT end the
// process in time, whatever its other threads wait for.
//
// The program stops in order when it takes the request. If it takes none, as during a long start,
// or does not finish, the process exits with 0 and one line. That is like a crash: everything that
// was acknowledged is on the disk already.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <thread>

#include "common/core/mutex.h"
#include "common/core/time.h"
#include "common/os/process/server_process.h"

namespace kv::host {

/// Create one in a process, before its first thread. Destroy it last. The start lasts until wait()
/// or set_wake(); so long it holds warnings back (standard_output.h).
class SignalWatch {
 public:
  enum class Request : std::uint8_t { stop, reopen_log };

  /// From the signal until the program takes the request.
  static constexpr Duration take_timeout = std::chrono::seconds{3};
  /// After the drain, for the journal and the log.
  static constexpr Duration close_timeout = std::chrono::seconds{4};

  /// The process ends at most `drain_timeout` + close_timeout after the first signal.
  SignalWatch(std::string program, Duration drain_timeout);
  SignalWatch(const SignalWatch&) = delete;
  SignalWatch& operator=(const SignalWatch&) = delete;
  ~SignalWatch();

  /// Waits until the program should stop. Calls `reopen_log` each time that a new file is needed.
  void wait(const std::function<void()>& reopen_log);

  /// For an event loop, instead of wait(). `wake` is called once for each request, on any thread.
  /// Then the loop calls take().
  void set_wake(std::function<void()> wake);

  /// Waits for the next request.
  Request take();

 private:
  void watch();
  bool add(Request request);
  bool outlasts(Instant until);
  bool stop_is_taken();

  const std::string program_;
  const Duration stop_timeout_;
  const EndSignals signals_;
  Mutex mutex_;
  std::condition_variable added_;
  std::deque<Request> requests_ QUINTET_GUARDED_BY(mutex_);
  std::function<void()> wake_ QUINTET_GUARDED_BY(mutex_);
  bool stop_taken_ QUINTET_GUARDED_BY(mutex_) = false;
  bool closing_ QUINTET_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

/// When a SignalWatch will end this process at the latest; `never` before a signal. Any thread.
Instant process_deadline();

}  // namespace kv::host
