// The inside of a quintet::Node: a ReplicaServer that can't end or hang the program around it.
//
// The program's code never runs on a thread of the replica, and never under a lock. A disk failure
// stops only this server. Any callback may destroy the Node, so each call and each waiting
// callback shares the ownership of this object.
#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/core/mutex.h"
#include "common/core/result.h"
#include "common/kv/command.h"
#include "common/os/guest/forks.h"
#include "common/replica/members/members.h"
#include "common/store/changes/watch.h"
#include "quintet/callback_thread.h"
#include "quintet/options.h"
#include "server/replica/replica_server.h"

namespace quintet {

/// Thread-safe. node.h has the contract of each function.
class EmbeddedServer : public std::enable_shared_from_this<EmbeddedServer> {
 public:
  /// A Reply is the refusal of a request that was malformed.
  using Request = std::variant<kv::Command, kv::MemberChange, kv::Reply>;
  using Done = std::function<void(const kv::Reply&)>;

  /// A callback that gets a refusal during the call may retry, and get the next one. After so many
  /// nested refusals a busy node takes the operation, and a closed node drops it.
  static constexpr int nested_refusals_max = 8;

  /// The caller must close() it.
  static kv::Result<std::shared_ptr<EmbeddedServer>> open(const Options& options);
  void close();
  /// Whether the caller is a callback that runs because another one has called close().
  bool is_inside_close() const { return callbacks_.is_inside_finish(); }

  kv::Reply wait_for(const Request& request);
  /// It submits all of them before it waits.
  std::vector<kv::Reply> wait_for_all(const std::vector<kv::Command>& commands);
  void start(const Request& request, Done done);
  kv::WatchReply watch(const kv::WatchRequest& request);

  kv::Result<> reload();
  bool healthy() const;
  kv::MemberList members() const;
  std::optional<std::string> failure() const;

 private:
  explicit EmbeddedServer(const Options& options) : options_(options) {}

  /// In a forked child, a thread that no longer exists may hold any mutex. So ask this first.
  bool is_forked() const { return !creator_.is_this(); }
  kv::Result<> start_server();
  void stop_server();
  void submit(const Request& request, Done done);
  std::future<kv::Reply> submit(const Request& request);
  kv::Reply refusal() const;
  kv::Reply with_failure(kv::Reply reply) const;

  void on_disk_failure(const std::string& why);
  void on_advice(const std::string& line);
  void report_failure(const std::string& why);
  void post(std::function<void()> callback, std::size_t bytes = 0);
  void call(const std::function<void()>& callback) const;

  const Options options_;
  const kv::host::CreatorProcess creator_;
  std::shared_ptr<EmbeddedServer> forked_self_;  // so that a child never destroys its copy
  std::atomic<bool> is_closed_{false};
  bool has_started_ = false;  // only for the callback thread
  std::once_flag stopped_;

  kv::Mutex reloading_;  // its holder may use the server without server_mutex_
  mutable kv::Mutex server_mutex_;
  /// Null after a failure or close().
  std::unique_ptr<kv::server::ReplicaServer> server_ QUINTET_GUARDED_BY(server_mutex_);
  mutable kv::Mutex failure_mutex_;
  std::optional<std::string> failure_ QUINTET_GUARDED_BY(failure_mutex_);

  CallbackThread callbacks_;
};

}  // namespace quintet
