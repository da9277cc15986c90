#include "phase4_paxos/replica/paxos_replica.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/core/check.h"
#include "common/replica/links/link_monitor.h"
#include "common/replica/members/handshake.h"
#include "phase4_paxos/messages.h"

namespace kv::paxos {
namespace {

std::vector<NodeId> sorted(std::vector<NodeId> members) {
  std::ranges::sort(members);
  return members;
}

}  // namespace

PaxosReplica::PaxosReplica(NodeId self, std::vector<NodeId> members, PaxosOptions options)
    : self_(self),
      members_(sorted(std::move(members))),
      options_(options),
      random_(options.seed),
      output_(self, options.log_level),
      disk_(self, members_, output_, options.mark_after, options.feature_level_max),
      frontend_(self, options_),
      member_requests_(options_) {
  check(members_.size() <= voters_max);
  configurations_ = founders().empty() ? Configurations{} : Configurations{members_};
  recovering_ = {.acceptor = new_acceptor(), .learner = new_learner(), .boot = 0};
}

// --- messages ------------------------------------------------------------------------------------

void PaxosReplica::receive(Instant now, NodeId from, ByteView message, Effects& out) {
  if (diverged_ || is_too_early_for(from, message)) {
    return;
  }
  now_ = now;
  output_.begin(out);
  dispatch(now, from, message);
  dispatch_local(now);
}

/// A founder must keep no chosen value and no leader's ballot yet. Its disk may still found another
/// cluster, if the other founders are restored again.
bool PaxosReplica::is_too_early_for(NodeId from, ByteView message) const {
  return disk_.identity().state() == DiskMemberState::founding && from != self_ &&
         kind_of(message) != Kind::handshake && !wire::link_signal_in(message);
}

/// Handles the messages that parts of this replica sent to each other.
void PaxosReplica::dispatch_local(Instant now) {
  while (auto message = output_.next_local()) {
    dispatch(now, self_, *message);
    pass_on(std::move(*message));
  }
}

/// Calls the receivers on this thread. RolesApart::hand_to_roles() serves those that run elsewhere.
void PaxosReplica::dispatch(Instant now, NodeId from, ByteView message) {
  if (kind_of(message) == Kind::accept) {
    return dispatch_accept(now, message);
  }
  const Parts receivers = receivers_of(message, from == self_);
  if (receivers.host_part) {
    receive_in_host_part(now, from, message);
  }
  if (kind_of(message) == Kind::progress && diverged_) {
    return;  // all roles must be silent at once
  }
  for (const Part part : {Part::acceptor, Part::proposer, Part::learner}) {
    if (Role* const role = here(part); role != nullptr && receivers.has(part)) {
      role->receive(now, from, message, output_);
    }
  }
}

/// The acceptor and the learner share the value in memory, since both run on this thread.
void PaxosReplica::dispatch_accept(Instant now, ByteView message) {
  const auto accept = unpack_with_body<Accept>(message);
  if (!accept || accept->first.slot.value == 0) {
    return;
  }
  const auto value = std::make_shared<const Bytes>(accept->second);
  const bool written = here(Part::acceptor) != nullptr && acceptor_->remembers() &&
                       acceptor_->on_accept(now, accept->first, value, message, output_);
  if (here(Part::proposer) != nullptr) {
    proposer_->on_leader(now, accept->first.ballot, accept->first.chosen, output_);
  }
  frontend_.on_leader(now, accept->first.ballot);
  gauges_.chosen = std::max(gauges_.chosen, accept->first.chosen);
  if (here(Part::learner) == nullptr) {
    return;
  }
  if (written) {
    learner_->on_accept(now, accept->first, value, output_);
  } else {
    // The learner may only apply what is on this replica's disk. So it asks the others for the
    // value, and records it.
    learner_->on_heartbeat(now, {.ballot = accept->first.ballot, .chosen = accept->first.chosen},
                           output_);
  }
  learner_->report(output_);
}

void PaxosReplica::receive_in_host_part(Instant now, NodeId from, ByteView message) {
  if (const auto heartbeat = unpack<Heartbeat>(message)) {
    frontend_.on_leader(now, heartbeat->ballot);
    gauges_.chosen = std::max(gauges_.chosen, heartbeat->chosen);
    member_requests_.on_leader(now, heartbeat->ballot);
  } else if (const auto progress = unpack<Progress>(message)) {
    on_progress(*progress);
  } else if (const auto read_at = unpack<ReadAt>(message)) {
    frontend_.on_read_at(now, *read_at, output_);
  } else if (const auto replied = unpack<Replied>(message)) {
    frontend_.on_replied(*replied, output_);
    leave_if_older_copy();
  } else if (const auto done = unpack<ReadDone>(message)) {
    frontend_.on_read_done(*done, output_);
  } else if (const auto reset = unpack_with_body<LearnerReset>(message)) {
    digests_ = {};
    frontend_.on_learner_reset(reset->second, output_);
    leave_if_older_copy();
  } else if (const auto booted = unpack<Booted>(message)) {
    frontend_.on_booted(booted->boot);
  } else if (auto changed = unpack<VotersChanged>(message)) {
    on_voters_changed(now, std::move(*changed));
  } else if (const auto told = unpack<ChangeTold>(message)) {
    member_requests_.on_told(*told, output_);
  } else if (const auto join_request = unpack<JoinRequest>(message)) {
    on_join_request(now, from, *join_request);
  } else if (const auto handshake = wire::handshake_in(message)) {
    disk_.hear(now, from, *handshake);
    leave_if_older_copy();
    follow_disk_state(now);
  } else if (const auto signal = wire::link_signal_in(message)) {
    wire::answer_link_signal(from, *signal, output_.sends());
    frontend_.on_link_signal(now, from, *signal);
  } else if (auto stored = unpack<Stored>(message)) {
    witnessed_.push_back(std::move(*stored));
  }
}

/// The learner made progress, and clients may be waiting for it.
void PaxosReplica::on_progress(const Progress& progress) {
  disk_.identity().on_feature_level(progress.feature_level);
  diverged_ = diverged_ || progress.diverged;
  if (!diverged_) {
    if (progress.applied > applied_) {
      disk_.on_write(now_);
    }
    applied_ = progress.applied;
    gauges_.store_bytes = progress.store_bytes;
    gauges_.store_used_bytes = progress.store_used_bytes;
    gauges_.store_items = progress.store_items;
    footprint_ = {.state_bytes = progress.snapshot_bytes,
                  .unapplied_bytes = progress.unapplied_bytes,
                  .work = progress.work,
                  .time_ms = progress.store_ms};
    for (const DataDigest& passed : progress.passed) {
      digests_.add(passed);
    }
    digests_.add({applied_.value, progress.checksum});
    frontend_.on_progress(applied_, output_);
  }
}

void PaxosReplica::on_verdict(Instant now, DataVerdict verdict, Effects& out) {
  verdict_ = verdict;
  diverged_ = diverged_ || verdict == DataVerdict::damaged;
  receive(now, self_, pack(Judged{verdict}), out);
}

// --- requests and time ---------------------------------------------------------------------------

void PaxosReplica::request(Instant now, RequestId id, const Command& command, Effects& out) {
  output_.begin(out);
  if (refuses()) {
    return output_.answer(id, {.status = Status::unavailable, .why = why_refusing()});
  }
  frontend_.request(now, id, command, output_);
}

std::string PaxosReplica::why_refusing() const {
  if (disk_.identity().has_too_new_data()) {
    return why_too_old(feature_level(), options_.feature_level_max);
  }
  return diverged_
             ? "this replica must not serve: its log says why"
             : "this replica is no member: it lost its disk, was removed, or is not added yet";
}

/// Sends everything that has collected since the last tick, in as few messages as possible.
void PaxosReplica::tick(Instant now, Effects& out) {
  if (diverged_) {
    return;
  }
  now_ = now;
  output_.begin(out);
  disk_.tick(now);
  follow_disk_state(now);
  ask_to_join(now);
  frontend_.tick(now, output_);
  dispatch_local(now);
  tick_role(now, Part::proposer);
  dispatch_local(now);
  serve_operator(now);
  tick_role(now, Part::learner);
  tick_role(now, Part::acceptor);
  dispatch_local(now);
}

void PaxosReplica::tick_role(Instant now, Part part) {
  if (Role* const role = here(part)) {
    role->tick(now, output_);
  }
}

Role* PaxosReplica::take(Part part) {
  Role* const taken = here(part);
  if (taken != nullptr) {
    runs_elsewhere_[index_of(part)] = true;
  }
  return taken;
}

void PaxosReplica::filter_views(std::size_t first, Effects& out) {
  const auto begin = out.answers.begin() + static_cast<std::ptrdiff_t>(first);
  std::vector<Answer> views{std::move_iterator{begin}, std::move_iterator{out.answers.end()}};
  out.answers.erase(begin, out.answers.end());
  output_.begin(out);
  for (Answer& view : views) {
    output_.answer_view(view.request, std::move(view.reply));
  }
}

Role* PaxosReplica::role(Part part) const {
  return part == Part::proposer   ? static_cast<Role*>(proposer_.get())
         : part == Part::acceptor ? static_cast<Role*>(acceptor_.get())
                                  : learner_.get();
}

Instant PaxosReplica::wake_at() const {
  if (diverged_) {
    return never;
  }
  Instant at = std::min({frontend_.wake_at(), disk_.wake_at(), member_requests_.wake_at()});
  at = disk_.waits() ? std::min(at, join_request_at_) : at;
  at = is_member_list_incomplete() ? std::min(at, complete_at_) : at;
  for (const Part part : parts) {
    at = here(part) != nullptr ? std::min(at, here(part)->wake_at()) : at;
  }
  return at;
}

void PaxosReplica::check_invariants() const {
  for (const Part part : parts) {
    if (const Role* const each = role(part)) {
      each->check_invariants();
    }
  }
}

}  // namespace kv::paxos
