// Receives the commands of `quintet ctl`, through a Unix socket in the cluster's folder. If that
// holds no socket files, as in WSL's /mnt/c, the socket is abstract, and serves its user and root.
//
// A caller sends a line of words and perhaps a text, and closes its side. The answer consists of
// lines. The last one is `ok` or `error WHY`. If that is missing, the cluster has died. A line
// `done WHAT` before `ok` confirms a change.
#pragma once

#include <event2/bufferevent.h>
#include <sys/types.h>

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "common/os/net/event_loop.h"

namespace kv::cluster {

inline constexpr std::string_view control_socket_name = "control.sock";

struct ControlRequest {
  std::vector<std::string> words;
  std::string text;  // after the first line
};

/// One caller, until it is answered. After the end, or when the caller is gone, calls do nothing.
class ControlCall {
 public:
  virtual ~ControlCall() = default;
  virtual void say(std::string_view line) = 0;
  virtual void end(const Result<>& result) = 0;
};

class ControlServer {
 public:
  static constexpr std::size_t request_bytes_max = std::size_t{1024} * 1024;
  static constexpr std::size_t calls_max = 64;

  using Handle = std::function<void(const std::shared_ptr<ControlCall>&, const ControlRequest&)>;

  /// Listens in `dir`. Fails if another cluster does that already.
  static Result<std::unique_ptr<ControlServer>> open(host::EventLoop& loop, const std::string& dir,
                                                     Handle handle);
  ControlServer(const ControlServer&) = delete;
  ControlServer& operator=(const ControlServer&) = delete;
  ~ControlServer();  // removes the socket

 private:
  class Caller;

  ControlServer(host::EventLoop& loop, std::string path, Handle handle)
      : loop_(loop), path_(std::move(path)), handle_(std::move(handle)) {}
  bool listen_in(const std::string& dir);
  void accept();
  void forget(const Caller* caller);

  host::EventLoop& loop_;
  std::string path_;
  Handle handle_;
  host::Descriptor folder_;  // keeps its inode's number, which names an abstract socket
  host::Descriptor socket_;
  bool is_abstract_ = false;
  host::EventPointer event_;
  std::list<std::shared_ptr<Caller>> callers_;
};

/// Connects to the cluster that runs in `dir`. Fails if there is none.
Result<host::Descriptor> connect_control(const std::string& dir);

/// After Ctrl-Z a cluster's socket still takes a command, and nobody answers. This returns that
/// cluster's process for a socket from connect_control(), or 0 if the cluster is not suspended.
pid_t suspended_process_at(const host::Descriptor& socket);

}  // namespace kv::cluster
