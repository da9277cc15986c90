// How `--reload PID` learns the outcome of a reload, which SIGHUP alone does not tell.
//
// A server listens at an abstract Unix socket that is named by its process ID. The caller connects,
// sends SIGHUP, and reads `ok` or the reason for a refusal.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "common/core/result.h"
#include "common/core/time.h"
#include "common/os/process/descriptor.h"

namespace kv::host {

/// The server's side. It has no thread: callers wait in the socket's queue until their signal is
/// handled. Without the socket, the server still reloads, and a caller says that it can't tell.
class ReloadRequests {
 public:
  static constexpr int callers_max = 16;

  ReloadRequests();

  /// Call it for each SIGHUP. It runs `reload`, and answers those who have called before that. Only
  /// root and the server's own user get an answer.
  void serve(const std::function<Result<>()>& reload) const;

 private:
  Descriptor listener_;
};

/// Below systemd's 90 s. A server that is starting reloads when it is ready.
inline constexpr Duration reload_timeout = std::chrono::seconds{80};

/// The main function of `--reload PID`. Returns 0 if the server has taken its files. Otherwise it
/// prints why not, and returns 1. A server of release 0.3.0 tells no outcome: then it prints that,
/// and returns 0.
int request_reload(const std::string& program, std::uint32_t pid);

}  // namespace kv::host
