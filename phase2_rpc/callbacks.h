// Runs the callbacks of the library's user. Their exceptions must not pass through an event loop:
// they would leave its calls half done, and end the process.
#pragma once

#include <exception>
#include <functional>
#include <string>
#include <string_view>

#include "common/core/level.h"

namespace kv::rpc {

/// Use it in a catch block. Returns "`who` failed", with the exception's text if it has one.
std::string describe_exception(std::string_view who);

/// Writes a line to standard error. It is for a failure that no call's result can carry.
void report_failure(std::string_view why);

/// Carries an exception around a loop, to the user's function that drives the loop. While it
/// exists, it keeps the first exception of this thread's callbacks.
class ExceptionRelay {
 public:
  ExceptionRelay();
  ExceptionRelay(const ExceptionRelay&) = delete;
  ExceptionRelay& operator=(const ExceptionRelay&) = delete;
  ~ExceptionRelay();

  /// Use it in a catch block. Reports the exception if no relay takes it.
  static void keep_or_report(std::string_view who);
  void rethrow_if_any() const {
    if (kept_) {
      std::rethrow_exception(kept_);
    }
  }

 private:
  ExceptionRelay* const outer_;
  std::exception_ptr kept_;
};

/// Runs the callback named `who`. Its exception goes to an ExceptionRelay or to standard error.
template <typename Run>
void run_callback(std::string_view who, const Run& run) {
  try {
    run();
  } catch (...) {
    ExceptionRelay::keep_or_report(who);
  }
}

/// Passes a log message to `notice`, unless that is empty.
void send_notice(const std::function<void(Level, std::string_view)>& notice, Level level,
                 std::string_view fields);

}  // namespace kv::rpc
