#include "phase4_paxos/sim/late_roles.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace kv::paxos {
namespace {

constexpr std::uint64_t steps_max = 12;  // of all roles, at a time
constexpr Duration late_max = std::chrono::microseconds{300};

}  // namespace

LateRoles::LateRoles(NodeId self, std::vector<NodeId> members, PaxosOptions options)
    : RolesApart(self, std::move(members), options),
      random_(options.seed + 1),
      output_(self, options.log_level) {}

void LateRoles::begin(Part part, Role& role) {
  of(part) = {.role = &role, .mailbox = {}};
}

void LateRoles::end(Part part) {
  RolesApart::end(part);
  of(part) = {};
  drop_before_restart(outbox_);
}

void LateRoles::deliver(Part part, Letter letter, WakePolicy) {
  if (runs(part)) {
    of(part).value_bytes += letter.value_bytes();
    of(part).mailbox.push_back(std::move(letter));
  }
}

void LateRoles::deliver_to_host_part(Letter letter) {
  host_letters_.push_back(std::move(letter));
}

std::vector<RolesApart::Letter> LateRoles::take_host_letters() {
  const std::size_t count = random_.below(host_letters_.size() + 1);
  const auto end = host_letters_.begin() + static_cast<std::ptrdiff_t>(count);
  std::vector<Letter> taken{std::make_move_iterator(host_letters_.begin()),
                            std::make_move_iterator(end)};
  host_letters_.erase(host_letters_.begin(), end);
  return taken;
}

void LateRoles::collect(Instant now, Effects& out) {
  for (std::uint64_t steps = random_.below(steps_max); steps > 0; --steps) {
    RunningRole& running = roles_[random_.below(roles_.size())];
    if (running.role != nullptr) {
      step(running, now);
    }
  }
  if (random_.below(2) == 0) {
    append(out, outbox_);
  } else {
    // As in RoleThreads::collect(), no letter overtakes the changes that its answers show.
    Effects changes{.changes = std::exchange(outbox_.changes, {})};
    append(out, changes);
  }
  again_at_ = now + random_.between({}, late_max);
}

/// Handles a message; or, if there are none, the time.
void LateRoles::step(RunningRole& running, Instant now) {
  output_.begin(outbox_);
  if (!running.mailbox.empty()) {
    const Letter letter = std::move(running.mailbox.front());
    running.mailbox.pop_front();
    running.value_bytes -= letter.value_bytes();
    running.role->receive(now, letter.from, *letter.message, output_);
  } else if (now >= running.role->wake_at()) {
    running.role->tick(now, output_);
  }
  deliver_local(output_);
}

Instant LateRoles::collect_at() const {
  // Log lines don't count: whether the log wants them must change nothing.
  if (!host_letters_.empty() || !outbox_.records.empty() || !outbox_.sends.empty()) {
    return again_at_;
  }
  Instant at = never;
  for (const RunningRole& running : roles_) {
    if (!running.mailbox.empty()) {
      return again_at_;
    }
    at = running.role != nullptr ? std::min(at, std::max(again_at_, running.role->wake_at())) : at;
  }
  return at;
}

}  // namespace kv::paxos
