// What log lines say about the calling thread: its name, and the operation that it runs. So a layer
// far below the ports can log a step of an operation, although it is not told the ID.
#pragma once

#include <string_view>

namespace kv::host {

/// As a logfmt value. The first call of a thread reads it, so name the thread before.
std::string_view logged_thread_name();

/// A port keeps one on the stack while it passes a request to its service. Scopes don't nest.
class OperationScope {
 public:
  OperationScope() = default;
  OperationScope(const OperationScope&) = delete;
  OperationScope& operator=(const OperationScope&) = delete;
  ~OperationScope() { is_named = false; }

  /// Gives the calling thread's scope the `op` of the request's log line, as a logfmt value.
  static void name(std::string_view op);
  /// Empty if the calling thread is in no scope, or in one without a name.
  static std::string_view op();

 private:
  static inline thread_local constinit bool is_named = false;
};

}  // namespace kv::host
