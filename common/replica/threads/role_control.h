// Kills and restarts single roles of a Replica: at random for --fail, and at an operator's request.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/core/mutex.h"
#include "common/replica/loop/main_loop.h"
#include "common/replica/threads/replica_host.h"
#include "common/replica/threads/replica_host_inbox.h"
#include "common/replica/threads/role_failures.h"

namespace kv::host {

/// Any thread may call add(), has_requests() and states(). Only the host's own thread may call the
/// functions that take a MainLoop, because any other thread may belong to the very role that must
/// stop.
class RoleControl {
 public:
  struct Request {
    std::string role;
    bool kills = false;              // if false, the request restarts the role
    std::optional<Duration> down{};  // for ReplicaHost::fail_role(): how long the role stays down
    Service::Done done;
  };
  using Answer = std::function<void(const Service::Done&, const Reply&)>;

  /// Both arguments must outlive this object.
  RoleControl(const ReplicaHost::Options& options, const ReplicaInbox& inbox);

  /// Makes the random schedule of crashes for Options::failures. Fails if those options name a role
  /// that `replica` lacks.
  Result<> plan_failures(const Replica& replica);
  void inject_failures(MainLoop& core);
  /// Returns the time at which inject_failures() must next be called. Only the thread that
  /// currently runs the host's loop may call this.
  Instant failures_due() const;

  /// Call serve_requests() once more after the inbox has stopped, so that every accepted request
  /// gets an answer.
  Result<> add(const Request& request);
  bool has_requests() const { return has_requests_; }
  void serve_requests(MainLoop& core, const Answer& answer);

  std::vector<ReplicaHost::RoleState> states() const;

 private:
  static constexpr std::size_t requests_max = 64;

  void apply_failure(MainLoop& core, const RoleFailures::Event& event);
  void count_failure(const std::string& role, bool begins);
  std::vector<Request> take_requests();
  Result<> serve(MainLoop& core, const Request& request);
  Result<> begin_single_failure(MainLoop& core, const std::string& role, Duration down);
  Result<std::vector<std::string>> mark_roles(const Request& request);

  const ReplicaHost::Options& options_;
  const ReplicaInbox& inbox_;
  mutable Mutex mutex_;
  std::vector<ReplicaHost::RoleState> states_ QUINTET_GUARDED_BY(mutex_);
  std::vector<Request> requests_ QUINTET_GUARDED_BY(mutex_);
  std::atomic<bool> has_requests_{false};
  std::optional<RoleFailures> failures_;
  std::optional<RoleFailures::Event> next_failure_;
  std::optional<RoleFailures::Event> single_failure_end_;  // the restart after a fail_role()
};

}  // namespace kv::host
