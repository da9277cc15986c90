// Where Raft calls the classes that go beyond the paper's figures: for reads, transfers of
// leadership, learners, disks, and networks that reorder or are slow.
#include <algorithm>

#include "common/core/check.h"
#include "phase5_raft/raft.h"

namespace kv::raft {

// --- reads: HeartbeatRounds ----------------------------------------------------------------------

std::uint64_t Raft::confirm(Instant now) {
  check(leads());
  now_ = now;
  rounds_.want();
  return rounds_.next();
}

/// Finds the latest round that a majority has confirmed.
void Raft::count_rounds() {
  rounds_.confirm(followers_.quorum_value(
      membership(), rounds_.current(),
      [](const Follower& each) { return std::max(each.round, each.read_round); }));
}

/// The answer to a heartbeat would wait until the follower's disk has the entries before it. False
/// if the heartbeat must serve: replicas of the first level lack the message, and a transfer needs
/// the follower's disk.
bool Raft::ask_to_confirm(const Follower& follower, Effects& out) const {
  const Progress& progress = follower.progress;
  const bool asks = progress.state() == Progress::State::replicate &&
                    progress.match() + 1 < progress.next() && !transfer_.running() &&
                    committed_membership().second.feature_level > first_feature_level;
  if (asks) {
    out.sends.push_back(
        {follower.id, encode_message(Confirm{.term = term_, .round = rounds_.current()}), false});
  }
  return asks;
}

/// The answer needs no disk: this replica has voted in no later term, or its memory would have that
/// term. A Confirm of another term is ignored.
void Raft::on(Instant now, NodeId from, const Confirm& confirm, Effects& out) {
  now_ = now;
  if (confirm.term == term_ && disks_.speaks()) {
    const Confirmed confirmed{.term = confirm.term, .round = confirm.round, .disk = disks_.own()};
    out.sends.push_back({from, encode_message(confirmed), false});
  }
}

/// It is no sign of life. A leader whose followers' disks hang must still step down.
void Raft::on(Instant now, NodeId from, const Confirmed& confirmed, Effects& /*out*/) {
  now_ = now;
  Follower* const follower = followers_.find(from);
  if (follower != nullptr && confirmed.term == term_ && confirmed.round > follower->read_round &&
      membership().accepts_disk(from, confirmed.disk)) {
    follower->read_round = confirmed.round;
    count_rounds();
  }
}

void Raft::learn_commit(Term term, Index commit) {
  if (term == term_ && !leads()) {
    advance_commit(std::min(commit, matched_));
  }
}

// --- handing leadership over: LeadershipTransfer -------------------------------------------------

const char* Raft::transfer(Instant now, NodeId to, Effects& out) {
  if (!leads()) {
    return "this replica does not lead";
  }
  if (const char* const why = transfer_.begin(now, term_, to, followers_, membership(), out)) {
    return why;
  }
  now_ = now;
  transfer_.advance(now, term_, log_.last(), followers_, out);
  return nullptr;
}

/// Thesis 3.10: the target starts an election at once.
void Raft::on(Instant now, NodeId from, const TimeoutNow& timeout, Effects& out) {
  now_ = now;
  tell_if_stopping(out);
  if (timeout.term == term_ && from == leader_ && role_ == Role::follower && may_campaign() &&
      !is_stopping_) {
    campaign(now, true, out);
  }
}

/// A member may have ended a moment ago. So only an answer to a new round counts.
bool Raft::resign(Instant now, Instant until, Effects& out) {
  now_ = now;
  is_stopping_ = true;
  if (!leads()) {
    tell_if_stopping(out);
    return true;
  }
  if (!transfer_.running() && now < until) {
    transfer_.offer(until, confirm(now), membership());
  }
  const bool enough_stay = transfer_.enough_stay(now, followers_, membership());
  if (!enough_stay) {
    transfer_.cancel();
  }
  return enough_stay;
}

void Raft::tell_if_stopping(Effects& out) const {
  if (is_stopping_ && !leads() && leader_.value != 0) {
    out.sends.push_back({leader_, encode_message(Stopping{.term = term_}), false});
  }
}

void Raft::on(Instant now, NodeId from, const Stopping& stopping, Effects& out) {
  now_ = now;
  if (leads() && stopping.term == term_) {
    transfer_.on_stopping(now, from);
    transfer_.advance(now, term_, log_.last(), followers_, out);
  }
}

// --- learners that catch up: Followers -----------------------------------------------------------

std::optional<std::uint64_t> Raft::entries_behind(NodeId node, Instant now) const {
  const Follower* const learner = followers_.find(node);
  if (learner == nullptr || learner->silent || !followers_.heard_lately(*learner, now) ||
      learner->progress.state() != Progress::State::replicate) {
    return std::nullopt;
  }
  // The learner must know that it is a member before it gets a vote. Otherwise it would not use its
  // vote.
  if (learner->progress.match() < configurations_.latest_index()) {
    return std::nullopt;
  }
  return log_.last() - learner->progress.match();
}

// --- disks: KnownDisks ---------------------------------------------------------------------------

void Raft::live_on(Instant now, std::uint64_t disk, bool speaks, Effects& out) {
  now_ = now;
  if (speaks && !disks_.speaks()) {
    reset_election_timer(now);
  }
  disks_.set_own(disk, speaks);
  if (!speaks && leads()) {
    step_down(now, "no_member", out);
  }
}

/// The follower had acknowledged more entries than it has now, so its disk is an old copy.
void Raft::report_lost_entries(const Follower& follower, std::uint64_t disk, Effects& out) const {
  AppendEntries report = notice_of_commit();
  report.disk = disk;
  report.acknowledged = follower.progress.match();
  out.sends.push_back({follower.id, encode_message(report), false});
}

// --- messages that overtake each other: ReorderBuffer --------------------------------------------

/// False if the message must be refused. Heartbeats and probes always are: this term's leader does
/// not know yet where the logs differ.
bool Raft::keep_early(Instant now, const AppendEntries& append) {
  return !append.entries.empty() && matched_ != Index{} && append.previous > log_.last() &&
         early_.keep(now, append);
}

/// False if a kept message is malformed.
bool Raft::take_early(Effects& out) {
  while (const std::optional<AppendEntries> append = early_.take(log_.last())) {
    if (has_previous(*append) && !take_entries(append->previous, append->entries, &out)) {
      return false;
    }
  }
  return true;
}

// --- slow and lossy links, and busy replicas -----------------------------------------------------

void Raft::on(Instant now, NodeId from, const wire::LinkSignal& signal, Effects& out) {
  now_ = now;
  if (from == self_) {
    return leader_disk_.excuse(now);
  }
  if (Follower* const follower = followers_.find(from);
      follower != nullptr && signal.shows_transfer()) {
    follower->moved = now;
    snapshot_sender_.on_bytes_moved(now, *follower);
  }
  if (Follower* const follower = followers_.find(from);
      follower != nullptr && signal.event == wire::LinkEvent::watched) {
    follower->watched_until = now + wire::watched_for;
    notify_watched(now, out);
  }
  const bool is_of_leader = role_ == Role::follower && from == leader_;
  if (is_of_leader && signal.event == wire::LinkEvent::refused) {
    return give_up_leader(now, out);
  }
  // That the leader receives our bytes does not show that it still leads.
  if (signal.event != wire::LinkEvent::arriving) {
    return;
  }
  if (is_of_leader) {
    heard_at_ = now;
    reset_election_timer(now);
  }
  snapshot_receiver_.on_bytes_arriving(now, from, leader_, commit_);
}

/// Followers with watchers hear of a commit at once, not with the next heartbeat. While more
/// entries follow, those tell them.
void Raft::notify_watched(Instant now, Effects& out) {
  if (!leads() || commit_ < log_.last()) {
    return;
  }
  for (Follower& each : followers_) {
    if (now < each.watched_until && each.told_commit < commit_ &&
        each.progress.match() >= commit_) {
      each.told_commit = commit_;
      out.sends.push_back({each.id, encode_message(notice_of_commit()), false});
    }
  }
}

void Raft::beat(Instant now, NodeId to) {
  check(leads());
  now_ = now;
  if (Follower* const follower = followers_.find(to)) {
    follower->sent = now - options_.heartbeat_every;
  }
}

}  // namespace kv::raft
