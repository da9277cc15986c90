#include "phase4_paxos/roles/roles_apart.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "phase4_paxos/messages.h"

namespace kv::paxos {
namespace {

template <typename T>
void move_to_end(std::vector<T>& to, std::vector<T>& from) {
  if (to.empty()) {
    to.swap(from);
  } else {
    to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
    from.clear();
  }
}

}  // namespace

void RolesApart::append(Effects& to, Effects& from) {
  move_to_end(to.records, from.records);
  move_to_end(to.sends, from.sends);
  move_to_end(to.answers, from.answers);
  move_to_end(to.notes, from.notes);
  move_to_end(to.changes, from.changes);
}

void RolesApart::drop_before_restart(Effects& outbox) const {
  if (!runs(Part::acceptor) && !runs(Part::learner)) {
    outbox.records.clear();
    outbox.sends.clear();
  }
}

// --- letters -------------------------------------------------------------------------------------

void RolesApart::receive(Instant now, NodeId from, ByteView message, Effects& out) {
  if (stopped() || is_too_early_for(from, message)) {
    return;
  }
  if (const Letter for_host = hand_to_roles(from, Bytes{message}); for_host.message) {
    PaxosReplica::receive(now, from, *for_host.message, out);
    settle();
  }
}

std::size_t RolesApart::Letter::value_bytes() const {
  const auto kind = kind_of(*message);
  return kind == Kind::accept || kind == Kind::written ? message->size() : 0;
}

std::optional<Footprint> RolesApart::footprint() const {
  std::optional<Footprint> footprint = PaxosReplica::footprint();
  if (footprint) {
    footprint->unapplied_bytes +=
        unread_value_bytes(Part::acceptor) + unread_value_bytes(Part::learner);
  }
  return footprint;
}

/// Returns the letter for the host part of the replica; without a message if there is none.
RolesApart::Letter RolesApart::hand_to_roles(NodeId from, Bytes bytes) {
  const auto shared = std::make_shared<const Bytes>(std::move(bytes));
  const ByteView message = *shared;
  Parts receivers = receivers_of(message, from == self());
  Letter letter{from, shared};
  if (receivers.acceptor) {
    // What the learner has applied matters only for the answer to the next message.
    const bool can_wait = kind_of(message) == Kind::progress || kind_of(message) == Kind::applied;
    deliver(Part::acceptor, letter, can_wait ? WakePolicy::later : WakePolicy::now);
  }
  if (const auto accept = unpack_with_body<Accept>(message)) {
    // The other parts need only the ballot and the chosen slot, and values must not fill a sleeping
    // proposer's mailbox. The learner gets the value in a Written, unless the acceptor is down.
    letter.message = std::make_shared<const Bytes>(
        pack(Heartbeat{.ballot = accept->first.ballot, .chosen = accept->first.chosen}));
    receivers.learner = !runs(Part::acceptor);
  }
  if (receivers.learner) {
    deliver(Part::learner, letter, WakePolicy::now);
  }
  if (receivers.proposer) {
    // A following proposer only checks for a leader when its timeout ends, not before.
    const bool about_leader = kind_of(*letter.message) == Kind::heartbeat;
    deliver(Part::proposer, letter, about_leader ? WakePolicy::later : WakePolicy::now);
  }
  return receivers.host_part ? letter : Letter{};
}

void RolesApart::deliver_local(RoleOutput& output) {
  while (auto message = output.next_local()) {
    if (Letter for_host = hand_to_roles(self(), std::move(*message)); for_host.message) {
      deliver_to_host_part(std::move(for_host));
    }
  }
}

/// After each call of the host part: new roles leave it, and get the messages for them.
void RolesApart::settle() {
  for (const Part part : parts) {
    if (stopped()) {
      end(part);
    } else if (Role* const role = take(part)) {
      begin(part, *role);
    }
  }
  for (Bytes& message : std::exchange(sent_by_host_part_, {})) {
    hand_to_roles(self(), std::move(message));
  }
}

// --- time ----------------------------------------------------------------------------------------

void RolesApart::start(Instant now, Effects& out) {
  PaxosReplica::start(now, out);
  settle();
}

void RolesApart::tick(Instant now, Effects& out) {
  const std::size_t earlier_answers = out.answers.size();
  collect(now, out);
  filter_views(earlier_answers, out);
  for (const Letter& letter : take_host_letters()) {
    PaxosReplica::receive(now, letter.from, *letter.message, out);
  }
  PaxosReplica::tick(now, out);
  settle();
}

Instant RolesApart::wake_at() const {
  return std::min(PaxosReplica::wake_at(), collect_at());
}

// --- roles ---------------------------------------------------------------------------------------

bool RolesApart::plays(std::string_view role) const {
  if (role == "leader") {
    return !stopped() && leads();
  }
  return std::ranges::any_of(parts, [&](Part part) { return role == name_of(part) && runs(part); });
}

void RolesApart::start_role(std::string_view role, Instant now, Effects& out) {
  PaxosReplica::start_role(role, now, out);
  settle();
}

void RolesApart::on_verdict(Instant now, DataVerdict verdict, Effects& out) {
  PaxosReplica::on_verdict(now, verdict, out);
  settle();
}

}  // namespace kv::paxos
