#include "common/replica/threads/role_control.h"

#include <algorithm>
#include <utility>

#include "common/core/bounded_time.h"
#include "common/core/joined.h"
#include "common/os/clock.h"

namespace kv::host {
namespace {

constexpr const char* why_role_request_is_refused = "the replica is stopping";

}  // namespace

RoleControl::RoleControl(const ReplicaHost::Options& options, const ReplicaInbox& inbox)
    : options_(options), inbox_(inbox) {
  for (const std::string& role : options.roles) {
    states_.push_back({.name = role});
  }
}

std::vector<ReplicaHost::RoleState> RoleControl::states() const {
  const MutexLock lock{mutex_};
  return states_;
}

// --- --fail --------------------------------------------------------------------------------------

Result<> RoleControl::plan_failures(const Replica& replica) {
  if (options_.failures.empty()) {
    return {};
  }
  const auto* const roles = dynamic_cast<const Roles*>(&replica);
  std::vector<std::string> wanted = options_.roles;
  for (const RoleFailure& failure : options_.failures) {
    if (failure.role != RoleFailures::all_roles) {
      wanted.push_back(failure.role);
    }
  }
  const auto is_missing = [roles](const std::string& role) {
    return roles == nullptr || !roles->has_role(role);
  };
  if (const auto missing = std::ranges::find_if(wanted, is_missing); missing != wanted.end()) {
    std::vector<std::string> allowed = options_.roles;
    std::erase_if(allowed, is_missing);
    return Error{"cannot inject failures into the role " + *missing +
                 ": this replica has no such role. " +
                 (allowed.empty() ? "Run it without injected failures"
                                  : "Choose one of: " + joined(allowed, ", "))};
  }
  failures_.emplace(options_.failures, options_.failure_seed, run_now());
  next_failure_ = failures_->next();
  return {};
}

void RoleControl::inject_failures(MainLoop& core) {
  if (single_failure_end_ && single_failure_end_->at <= run_now()) {
    apply_failure(core, *single_failure_end_);
    single_failure_end_.reset();
  }
  if (!failures_) {
    return;
  }
  for (const Instant now = run_now(); next_failure_ && next_failure_->at <= now;) {
    const RoleFailures::Event event = *next_failure_;
    next_failure_ = failures_->next();
    apply_failure(core, event);
  }
}

Instant RoleControl::failures_due() const {
  return std::min(next_failure_ ? next_failure_->at : never,
                  single_failure_end_ ? single_failure_end_->at : never);
}

void RoleControl::apply_failure(MainLoop& core, const RoleFailures::Event& event) {
  const bool all = event.role == RoleFailures::all_roles;
  for (const std::string& role : all ? options_.roles : std::vector{event.role}) {
    count_failure(role, event.dies);
    if (event.dies) {
      core.kill_role(role, /*by_chance=*/true);
    } else {
      core.revive_role(role);
    }
  }
}

void RoleControl::count_failure(const std::string& role, bool begins) {
  const MutexLock lock{mutex_};
  const auto state = std::ranges::find(states_, role, &ReplicaHost::RoleState::name);
  if (state != states_.end()) {
    state->failures = begins ? state->failures + 1 : state->failures - 1;
  }
}

// --- an operator's requests ----------------------------------------------------------------------

Result<> RoleControl::add(const Request& request) {
  const MutexLock lock{mutex_};
  if (inbox_.stopping()) {
    return Error{why_role_request_is_refused};
  }
  if (requests_.size() >= requests_max) {
    return Error{"too many requests to kill or restart a role are waiting: try again later"};
  }
  requests_.push_back(request);
  has_requests_ = true;
  return {};
}

std::vector<RoleControl::Request> RoleControl::take_requests() {
  const MutexLock lock{mutex_};
  has_requests_ = false;
  return std::exchange(requests_, {});
}

void RoleControl::serve_requests(MainLoop& core, const Answer& answer) {
  for (const Request& request : take_requests()) {
    if (inbox_.stopping()) {
      answer(request.done, {.status = Status::unavailable, .why = why_role_request_is_refused});
    } else if (const Result<> served = serve(core, request); !served) {
      answer(request.done, {.status = Status::bad_request, .why = served.error().message});
    } else {
      answer(request.done, {.status = Status::ok});
    }
  }
}

Result<> RoleControl::serve(MainLoop& core, const Request& request) {
  const Roles* const own = core.roles();
  const auto exists = [own](const std::string& role) { return own->has_role(role); };
  if (own == nullptr || options_.roles.empty() || !std::ranges::all_of(options_.roles, exists)) {
    return Error{
        "this replica has no roles that can be killed separately: kill or restart the whole "
        "replica instead"};
  }
  if (request.role != RoleFailures::all_roles &&
      !std::ranges::contains(options_.roles, request.role)) {
    return Error{"this replica has no such role, only " + joined(options_.roles, ", ")};
  }
  if (request.down) {
    return begin_single_failure(core, request.role, *request.down);
  }
  const Result<std::vector<std::string>> marked = mark_roles(request);
  if (!marked) {
    return marked.error();
  }
  // MainLoop counts how often each role was killed. So when a random failure from --fail ends, a
  // role that the operator has killed too stays down.
  for (const std::string& role : *marked) {
    if (request.kills) {
      core.kill_role(role);
    } else {
      core.revive_role(role);
    }
  }
  return {};
}

Result<> RoleControl::begin_single_failure(MainLoop& core, const std::string& role, Duration down) {
  if (single_failure_end_) {
    return Error{"the previous role failure is not over: wait until that role has restarted"};
  }
  apply_failure(core, {.at = run_now(), .role = role, .dies = true});
  single_failure_end_ = {.at = run_now() + bounded(down), .role = role, .dies = false};
  return {};
}

/// Marks the requested roles as killed or as restarted, and returns those whose state has changed.
/// Fails if there are none.
Result<std::vector<std::string>> RoleControl::mark_roles(const Request& request) {
  const bool all = request.role == RoleFailures::all_roles;
  std::vector<std::string> changed;
  const MutexLock lock{mutex_};
  for (ReplicaHost::RoleState& state : states_) {
    if ((all || state.name == request.role) && state.is_killed != request.kills) {
      state.is_killed = request.kills;
      changed.push_back(state.name);
    }
  }
  if (changed.empty()) {
    return Error{
        (all ? "its roles were" : "its " + request.role + " was") +
        (request.kills ? " killed already" : " not killed, so there is nothing to restart")};
  }
  return changed;
}

}  // namespace kv::host
