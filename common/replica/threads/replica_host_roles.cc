// Ends and restarts single roles of a Replica: at random by --fail, and at an operator's request.
#include <algorithm>
#include <utility>

#include "common/core/bounded_time.h"
#include "common/core/joined.h"
#include "common/replica/threads/replica_host_driver.h"

namespace kv::host {
namespace {

constexpr const char* why_roles_stay = "the replica is stopping";

}  // namespace

std::vector<ReplicaHost::RoleState> ReplicaHost::Driver::roles() const {
  const MutexLock lock{roles_mutex_};
  return role_states_;
}

// --- --fail --------------------------------------------------------------------------------------

void ReplicaHost::Driver::inject_failures() {
  if (single_failure_end_ && single_failure_end_->at <= run_now()) {
    apply_failure(*single_failure_end_);
    single_failure_end_.reset();
  }
  if (!failures_) {
    return;
  }
  for (const Instant now = run_now(); next_failure_ && next_failure_->at <= now;) {
    const RoleFailures::Event event = *next_failure_;
    next_failure_ = failures_->next();
    apply_failure(event);
  }
}

Instant ReplicaHost::Driver::failures_due() const {
  return std::min(next_failure_ ? next_failure_->at : never,
                  single_failure_end_ ? single_failure_end_->at : never);
}

void ReplicaHost::Driver::apply_failure(const RoleFailures::Event& event) {
  const bool all = event.role == RoleFailures::all_roles;
  for (const std::string& role : all ? options_.roles : std::vector{event.role}) {
    count_failure(role, event.dies);
    if (event.dies) {
      core_->kill_role(role, /*by_chance=*/true);
    } else {
      core_->revive_role(role);
    }
  }
}

void ReplicaHost::Driver::count_failure(const std::string& role, bool begins) {
  const MutexLock lock{roles_mutex_};
  const auto state = std::ranges::find(role_states_, role, &RoleState::name);
  if (state != role_states_.end()) {
    state->failures = begins ? state->failures + 1 : state->failures - 1;
  }
}

// --- an operator's requests ----------------------------------------------------------------------

/// Any thread may call this. The host's own thread serves the queue once more after the inbox has
/// stopped, so every request gets an answer.
void ReplicaHost::Driver::add(const RoleRequest& request) {
  if (refuse_if_forked(request.done)) {
    return;
  }
  const char* why = nullptr;
  {
    const MutexLock lock{roles_mutex_};
    if (inbox_.stopping()) {
      why = why_roles_stay;
    } else if (role_requests_.size() >= role_requests_max) {
      why = "too many changes of roles wait";
    } else {
      role_requests_.push_back(request);
      has_role_requests_ = true;
    }
  }
  if (why != nullptr) {
    return refuse(request.done, {.status = Status::unavailable, .why = why});
  }
  inbox_.request_turn();
}

std::vector<ReplicaHost::Driver::RoleRequest> ReplicaHost::Driver::take_role_requests() {
  const MutexLock lock{roles_mutex_};
  has_role_requests_ = false;
  return std::exchange(role_requests_, {});
}

/// Only the host's own thread calls this. A borrowed thread may belong to the role that must stop.
void ReplicaHost::Driver::serve_role_requests() {
  for (const RoleRequest& request : take_role_requests()) {
    if (inbox_.stopping()) {
      call(request.done, {.status = Status::unavailable, .why = why_roles_stay});
    } else if (const Result<> served = serve(request); !served) {
      call(request.done, {.status = Status::bad_request, .why = served.error().message});
    } else {
      call(request.done, {.status = Status::ok});
    }
  }
}

Result<> ReplicaHost::Driver::serve(const RoleRequest& request) {
  const Roles* const own = core_->roles();
  const auto exists = [own](const std::string& role) { return own->has_role(role); };
  if (own == nullptr || options_.roles.empty() || !std::ranges::all_of(options_.roles, exists)) {
    return Error{"it has no roles that end alone"};
  }
  if (request.role != RoleFailures::all_roles &&
      std::ranges::count(options_.roles, request.role) == 0) {
    return Error{"it has no such role, only " + joined(options_.roles, ", ")};
  }
  if (request.down) {
    return begin_single_failure(request.role, *request.down);
  }
  const Result<std::vector<std::string>> marked = mark_roles(request);
  if (!marked) {
    return marked.error();
  }
  // The core counts the kills, so the end of a failure does not restart a role that was killed
  // here.
  for (const std::string& role : *marked) {
    if (request.kills) {
      core_->kill_role(role);
    } else {
      core_->revive_role(role);
    }
  }
  return {};
}

Result<> ReplicaHost::Driver::begin_single_failure(const std::string& role, Duration down) {
  if (single_failure_end_) {
    return Error{"its last failure is not over"};
  }
  apply_failure({.at = run_now(), .role = role, .dies = true});
  single_failure_end_ = {.at = run_now() + bounded(down), .role = role, .dies = false};
  return {};
}

/// Returns the roles that the request changes. Fails if there are none.
Result<std::vector<std::string>> ReplicaHost::Driver::mark_roles(const RoleRequest& request) {
  const bool all = request.role == RoleFailures::all_roles;
  std::vector<std::string> changed;
  const MutexLock lock{roles_mutex_};
  for (RoleState& state : role_states_) {
    if ((all || state.name == request.role) && state.is_killed != request.kills) {
      state.is_killed = request.kills;
      changed.push_back(state.name);
    }
  }
  if (changed.empty()) {
    return Error{(all ? "its roles were" : "its " + request.role + " was") +
                 (request.kills ? " killed already" : " not killed")};
  }
  return changed;
}

}  // namespace kv::host
