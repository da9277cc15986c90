// What the lessons of phases 1 and 2 share: a log in memory, and clients that type one line each.
// Server and clients are the real classes, on sockets of the loopback address.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/client/transport.h"
#include "common/core/mutex.h"
#include "common/os/log.h"
#include "common/os/process/descriptor.h"
#include "common/os/sockets/address.h"
#include "tools/lessons/lesson_run.h"

namespace kv::lessons {

/// Nothing takes that long unless the machine stalls, or a rule is broken.
inline constexpr Duration step_timeout = std::chrono::seconds{10};

/// Thread-safe.
class SocketStage {
 public:
  using Connect = std::function<std::unique_ptr<client::Transport>(client::EventSink&)>;

  static Result<std::unique_ptr<SocketStage>> open(std::uint32_t phase);

  host::Log& server_log() { return *log_; }
  /// A new client sends `request`, and waits for its answer.
  void ask(const Connect& connect, const std::string& request, Duration timeout = step_timeout);
  /// Waits until the server has logged so many lines with these fields.
  Result<> await(std::string_view fields, std::size_t count) const;
  /// Call it after the server has ended.
  Result<LessonRun> finish();

 private:
  class Client;

  SocketStage(host::Descriptor file, std::unique_ptr<host::Log> log);
  Result<std::vector<logs::TimedLine>> server_lines() const;

  host::Descriptor file_;
  std::unique_ptr<host::Log> log_;
  Mutex mutex_;
  std::uint64_t clients_ QUINTET_GUARDED_BY(mutex_) = 0;
  LessonRun run_ QUINTET_GUARDED_BY(mutex_);
};

/// A socket at a free port of the loopback address, through which the lesson relays a request. Its
/// calls wait for step_timeout at most.
Result<host::Descriptor> relay_socket(int socket_type);

/// Fails with the text of errno if a system call has returned less than 0.
Result<> succeeded(std::int64_t returned, std::string_view call);

}  // namespace kv::lessons
