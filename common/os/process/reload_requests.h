// How `--reload PID` makes a server reload, and learns the outcome.
//
// A server listens at an abstract Unix socket that is named by its process ID. The caller connects,
// and asks the kernel which process listens there. Only if that is process PID does the caller send
// reload_signal (server_process.h). Then it reads `ok` or the reason for a refusal.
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
/// handled. If another process holds the socket's name, callers fail, and only SIGHUP reloads.
class ReloadRequests {
 public:
  static constexpr int callers_max = 16;

  ReloadRequests();

  /// Call it for each signal that asks for a reload. It runs `reload`, and answers those who have
  /// called before that. Only root and the server's own user get an answer.
  void serve(const std::function<Result<>()>& reload) const;

 private:
  Descriptor listener_;
};

/// How long a caller waits for the socket of a process that may just have started.
inline constexpr Duration reload_socket_timeout = std::chrono::seconds{2};

/// Below systemd's 90 s. A server that is starting reloads when it is ready.
inline constexpr Duration reload_timeout = std::chrono::seconds{80};

/// The main function of `--reload PID`. Returns 0 if the server has taken its files. Otherwise it
/// prints why not, and returns 1.
int request_reload(const std::string& program, std::uint32_t pid);

}  // namespace kv::host
