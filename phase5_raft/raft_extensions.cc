// The methods of Raft that the paper lacks. A first reading can skip this file.
//
// Most of them pass an event on to the object in roles/ that has the state for it.
#include <algorithm>

#include "common/core/check.h"
#include "common/wire/log_events.h"
#include "phase5_raft/raft.h"
#include "phase5_raft/roles/admission.h"
#include "phase5_raft/roles/log_events.h"
#include "phase5_raft/roles/tuning.h"

namespace kv::raft {

ServerView Raft::view() const {
  return {.self = self_,
          .options = options_,
          .term = term_,
          .voted_for = voted_for_,
          .log = log_,
          .configurations = configurations_,
          .commit = commit_,
          .leader = leader_,
          .disks = disks_,
          .tuning = tuning_};
}

Raft::TunableParts Raft::attach(Tuning& tuning) {
  tuning_ = &tuning;
  return {
      .options = options_, .random = random_, .timer = election_timer_, .as_leader = as_leader_};
}

// --- time and links ------------------------------------------------------------------------------

Instant Raft::wake_at() const {
  if (leads()) {
    return as_leader_->wake_at(now_, election_timer_.quorum_timeout());
  }
  return as_follower_.owes_reply() ? now_
                                   : std::min(election_timer_.due_at(), candidacy_.ask_again_at());
}

void Raft::on(Instant now, NodeId from, const wire::LinkSignal& signal, Effects& out) {
  now_ = now;
  if (const auto delay = signal.disk_delay()) {
    election_timer_.set_disk_delay(*delay);
    if (leads()) {
      as_leader_->disk().set_disk_delay(*delay);
    }
    return;
  }
  // This replica was busy, so its disk is not to blame for the wait.
  if (from == self_) {
    if (leads()) {
      as_leader_->disk().restart_timeout(now);
    }
    return;
  }
  if (leads()) {
    as_leader_->on_link_signal(now, from, signal, out);
  }
  const bool from_leader = role_ == Role::follower && from == leader_;
  // The leader's process seems to have ended, so the election starts early. If the leader is alive,
  // the others still hear it and give no pre-votes, and its next message undoes this.
  if (from_leader && signal.event == wire::LinkEvent::refused) {
    log_leader_given_up(view(), out);
    election_timer_.on_leader_gone(now);
    leader_ = {};
    as_follower_.clear_owed_reply();
  }
  // Only arriving bytes count. A replica that receives our bytes may no longer lead.
  if (signal.event != wire::LinkEvent::arriving) {
    return;
  }
  if (from_leader) {
    election_timer_.set_heard_at(now);
    reset_election_timer(now);
  }
  as_follower_.snapshot_receiver().on_bytes_arriving(now, from, leader_, commit_);
}

/// Another server has asked for a pre-vote. That may delay or hasten this server's own election.
void Raft::adjust_own_election(Instant now, NodeId from, const RequestVote& request, bool granted) {
  if (granted) {
    election_timer_.on_pre_vote_granted();
    if (election_timer_.disk_delay() > Duration{}) {
      reset_election_timer(now);
      // Requests wait for slow disks, and then leave together. The lower node goes first.
      role_ = role_ == Role::pre_candidate && from < self_ ? Role::follower : role_;
    }
  } else if (tuning_ != nullptr) {
    tuning_->on_pre_vote_withheld(now, request);
  }
}

// --- the follower's input ------------------------------------------------------------------------

/// Returns whether the rules of figure 2 should see the leader's message. A follower drops
/// malformed entries, and keeps a message that overtook others. It halts if the leader contradicts
/// a committed entry.
bool Raft::admit_entries(Instant now, const AppendEntries& append, Effects& out) {
  as_follower_.on_commit_heard(append.commit);
  // An old copy of this disk would vote as if it had promised nothing since the copy was made.
  if (disks_.detect_loss(append, log_.last())) {
    return false;
  }
  // A message that overtook others waits for them. Heartbeats and probes never wait: the leader
  // sends them to find out where the logs differ.
  const bool is_early =
      !append.entries.empty() && last_new_entry_ != Index{} && append.previous > log_.last();
  if (is_early && as_follower_.early_messages().keep(now, append)) {
    return false;
  }
  if (!well_formed(append.entries) && has_previous(append)) {
    log_bad_message(view(), wire::Event::malformed, out);
    return false;
  }
  return as_follower_.admit_leaders_entries(append, out);
}

// --- requests at followers, and commit notices ---------------------------------------------------

/// The reply needs no disk: this replica has voted in no later term, or its memory would have that
/// term. It ignores a Confirm of another term.
void Raft::on(Instant now, NodeId from, const Confirm& confirm, Effects& out) {
  now_ = now;
  if (confirm.term == term_ && disks_.may_vote()) {
    const Confirmed confirmed{.term = confirm.term, .round = confirm.round, .disk = disks_.own()};
    out.send_before_sync(from, encode_message(confirmed));
  }
}

/// This reply is not a sign of life. A leader whose followers' disks hang must still step down.
void Raft::on(Instant now, NodeId from, const Confirmed& confirmed, Effects& /*out*/) {
  now_ = now;
  if (!leads() || confirmed.term != term_ || !admit_reply(view(), from, confirmed)) {
    return;
  }
  Follower* const follower = as_leader_->followers().find(from);
  if (follower != nullptr && confirmed.round > follower->read_round) {
    follower->read_round = confirmed.round;
    count_rounds();
  }
}

void Raft::learn_commit(Term term, Index commit) {
  if (term == term_ && !leads()) {
    advance_commit(std::min(commit, last_new_entry_));
  }
}

void Raft::expedite_last_entry(NodeId follower) {
  if (Follower* const found = leads() ? as_leader_->followers().find(follower) : nullptr) {
    found->awaited = log_.last();
  }
}

void Raft::schedule_heartbeat(Instant now, NodeId to) {
  check(leads());
  now_ = now;
  if (Follower* const follower = as_leader_->followers().find(to)) {
    follower->sent = now - options_.heartbeat_every;
  }
}

// --- transfers of leadership (thesis 3.10) -------------------------------------------------------

Result<> Raft::transfer(Instant now, NodeId to, Effects& out) {
  if (!leads()) {
    return Error{"this replica does not lead"};
  }
  if (Result<> begun = as_leader_->transfer(now, to, out); !begun) {
    return begun;
  }
  now_ = now;
  return {};
}

/// Thesis 3.10: the target starts an election at once.
void Raft::on(Instant now, NodeId from, const TimeoutNow& timeout, Effects& out) {
  now_ = now;
  if (leads()) {
    return;
  }
  as_follower_.notify_leader_if_stopping(out);
  const bool from_leader = timeout.term == term_ && from == leader_ && role_ == Role::follower;
  if (from_leader && election_timer_.may_campaign() && !as_follower_.is_stopping()) {
    campaign(now, /*transfer=*/true, out);
  }
}

bool Raft::resign(Instant now, Instant until, Effects& out) {
  now_ = now;
  as_follower_.begin_stopping();
  if (leads()) {
    return as_leader_->resign(now, until);
  }
  as_follower_.notify_leader_if_stopping(out);
  return true;
}

void Raft::on(Instant now, NodeId from, const Stopping& stopping, Effects& out) {
  now_ = now;
  if (leads() && stopping.term == term_) {
    as_leader_->on_follower_stopping(now, from, out);
  }
}

// --- members and their disks (thesis 3.8) --------------------------------------------------------

void Raft::set_disk_identity(Instant now, std::uint64_t disk, bool may_vote, Effects& out) {
  now_ = now;
  if (may_vote && !disks_.may_vote()) {
    reset_election_timer(now);
  }
  disks_.set_own(disk, may_vote);
  if (!may_vote && leads()) {
    step_down(now, wire::words::no_member, out);
  }
}

Raft::ConfigurationMark Raft::configuration_mark() const {
  const Index last = configurations_.latest_index();
  return {.last = last,
          .term = log_.term_at(last).value_or(Term{}),
          .committed = committed_membership().first};
}

std::optional<std::uint64_t> Raft::entries_behind(NodeId node, Instant now) const {
  return leads() ? as_leader_->entries_behind(node, now) : std::nullopt;
}

bool Raft::hears_quorum_of(const Membership& next, Instant since, Instant now) const {
  if (leads()) {
    return as_leader_->followers().quorum_answered(next, since, now);
  }
  return next.has_quorum([this](NodeId node) { return node == self_; });
}

// --- snapshots, and the log in memory ------------------------------------------------------------

void Raft::withhold_snapshots(bool withholds) {
  cross_term_.withholds_snapshots = withholds;
  if (leads()) {
    as_leader_->snapshot_sender().withhold(withholds);
  }
}

bool Raft::receiving_snapshot(Instant now) const {
  const SnapshotReceiver& receiver = as_follower_.snapshot_receiver();
  return receiver.receiving(now) && receiver.last_index() > commit_;
}

void Raft::drop_incoming_snapshot() {
  as_follower_.snapshot_receiver().drop();
  as_follower_.snapshot_receiver().defer_new(false);
}

/// Raft 7: once a server completes writing a snapshot, it may delete the entries that it covers.
/// That rule is for the disk. This function frees only memory, which needs no snapshot.
void Raft::trim_log(std::size_t bytes_kept, std::size_t bytes_for_catch_up) {
  if (log_.bytes() <= 2 * bytes_kept) {
    return;
  }
  Index limit = applied_;
  if (leads() && log_.bytes() <= bytes_for_catch_up) {
    limit = as_leader_->snapshot_sender().last_unneeded(now_, applied_, as_leader_->followers());
  }
  Index through = log_.base();
  for (std::size_t bytes = log_.bytes(); bytes > bytes_kept && through < limit;) {
    ++through;
    bytes -= log_.bytes_at(through);
  }
  check(through <= applied_);
  log_.drop_through(through);
  if (leads()) {
    as_leader_->on_log_trimmed(through, limit);
  }
}

}  // namespace kv::raft
