// Stops and restarts roles of the Replica at random times (--fail).
//
// A role restarts between two turns, while nothing is on its way to the disk. So the newest
// snapshot and the later records have everything that was ever written.
#include <algorithm>
#include <utility>

#include "common/host/replica_host_core.h"

namespace kv::host {
namespace {

using wire::LogFields;

constexpr std::string_view all_roles = "all";

}  // namespace

bool ReplicaHost::Core::prepare_failures(std::string& why) {
  if (options_.failures.empty()) {
    return true;
  }
  roles_ = dynamic_cast<Roles*>(replica_.get());
  std::vector<std::string> wanted = options_.roles;
  for (const RoleFailure& failure : options_.failures) {
    if (failure.role != all_roles) {
      wanted.push_back(failure.role);
    }
  }
  for (const std::string& role : wanted) {
    if (roles_ == nullptr || !roles_->has_role(role)) {
      why = "this replica has no role " + role + " that could fail";
      return false;
    }
  }
  failures_.emplace(options_.failures, options_.failure_seed, run_now());
  next_failure_ = failures_->next();
  return true;
}

void ReplicaHost::Core::go_on_with_roles() {
  // Not on a lent thread, which may belong to the role that is being stopped.
  while (!lent_ && next_failure_ && next_failure_->at <= now_ && stop_by_ == never) {
    carry_out(*next_failure_);
    next_failure_ = failures_->next();
  }
  if (may_restart_role() && !lent_) {
    const std::string role = std::move(roles_to_restart_.front());
    roles_to_restart_.erase(roles_to_restart_.begin());
    restart_role(role);
    settle();  // the restarted role must find the effects of this one
  }
  awaiting_role_restart_ = !roles_to_restart_.empty() && snapshot_ == Snapshot::none;
}

void ReplicaHost::Core::carry_out(const RoleFailures::Event& event) {
  const std::vector<std::string> roles =
      event.role == all_roles ? options_.roles : std::vector<std::string>{event.role};
  for (const std::string& role : roles) {
    if (event.dies) {
      kill_role(role);
    } else if (--dead_roles_.at(role) == 0) {
      dead_roles_.erase(role);
      roles_to_restart_.push_back(role);
    }
  }
}

void ReplicaHost::Core::kill_role(const std::string& role) {
  if (dead_roles_[role]++ > 0) {
    return;
  }
  if (std::erase(roles_to_restart_, role) > 0) {
    return;  // it has not restarted yet
  }
  roles_->kill_role(role);
  note(Level::warn, LogFields{}.add("event", "role_died").add("role", role));
}

bool ReplicaHost::Core::may_restart_role() const {
  return !roles_to_restart_.empty() && snapshot_ == Snapshot::none &&
         journal_->durable_records() == journal_->next_record();
}

void ReplicaHost::Core::restart_role(const std::string& role) {
  const Instant begun = run_now();
  const auto restore = [&](ByteView piece) { roles_->restore_role(role, piece); };
  const auto recover = [&](ByteView record) { roles_->recover_role(role, record); };
  const Result<std::uint64_t> from = restore_snapshot(restore);
  if (const auto read = from ? journal_->read(*from, recover) : Result<>{from.error()}; !read) {
    options_.fatal(read.error().message);  // it must not run without its promises
    return;
  }
  now_ = run_now();
  roles_->start_role(role, now_, effects_);
  note(Level::warn, LogFields{}
                        .add("event", "role_born")
                        .add("role", role)
                        .add("snapshot_record", *from)
                        .add("records", journal_->next_record() - *from)
                        .add("us", (now_ - begun).count()));
}

}  // namespace kv::host
