// The leader's batching, pipelining and flow control (thesis 10.2.2).
//
// Entries that collect between two calls of tick() leave together, as one round: one message for
// each follower (or a few, if they are long), and one record.
#include <algorithm>

#include "common/core/check.h"
#include "common/core/slow_wait.h"
#include "phase5_raft/raft.h"
#include "phase5_raft/roles/tuning.h"

namespace kv::raft {

void Raft::track_proposal(Instant now, std::size_t clients) {
  now_ = now;
  if (commit_ == log_.last()) {
    commit_progress_ = now;
  }
  leader_disk_.on_proposal(clients);
}

void Raft::expedite_last_entry(NodeId follower) {
  if (Follower* const found = followers_.find(follower)) {
    found->awaited = log_.last();
  }
}

/// New entries may wait briefly for more. A read or a heartbeat does not wait.
bool Raft::rpcs_are_due(Instant now) const {
  const auto heartbeat_due = [&](const Follower& each) {
    return now >= followers_.heartbeat_at(each);
  };
  return rounds_.wanted() || std::ranges::any_of(followers_, heartbeat_due) ||
         (send_pending_ && !leader_disk_.gathers(now, log_.last()));
}

/// A leader's disk may vote, and holds a prefix of its log.
void Raft::check_leader_disk() const {
  check(!leads() || disks_.may_vote());
  check(!leads() || (leader_disk_.durable() <= leader_disk_.recorded() &&
                     leader_disk_.recorded() <= log_.last()));
}

void Raft::track_round_start(Instant now, bool has_new_entries) {
  rounds_.begin();
  count_rounds();  // A leader without other voters is a quorum by itself.
  encoder_.begin_round(rounds_.current());
  if (tuning_ != nullptr) {
    tuning_->choose_followers(now, has_new_entries);
  }
  // A follower has one heartbeat interval to answer a probe.
  for (Follower& each : followers_) {
    if (now >= followers_.heartbeat_at(each)) {
      each.progress.expire_probe(each.round);
    }
  }
}

/// Returns whether one more message with entries may go to this follower. A follower that does not
/// answer is probed with heartbeats only, because entries would just fill its connection.
bool Raft::window_is_open(Instant now, const Follower& follower, bool heartbeat_due) const {
  const Progress& progress = follower.progress;
  const bool is_expedited =
      progress.next() <= follower.awaited && progress.has_byte_budget(options_);
  return (heartbeat_due || !follower.waits) && progress.next() > log_.base() &&
         (progress.window_is_open(options_) || is_expedited) &&
         (progress.state() != Progress::State::probe || followers_.heard_lately(follower, now));
}

/// Encodes `head` with the entries that follow it, and counts the message as in flight.
const Bytes& Raft::encode_with_entries(Instant now, const AppendEntries& head, Follower& follower) {
  using Content = AppendEncoder::Content;
  const AppendEncoder::Encoded& append =
      encoder_.encode(log_, head, follower.quiet ? Content::quiet_entries : Content::entries);
  follower.sent = now;
  follower.unanswered += follower.quiet ? 0 : 1;
  follower.progress.sent(append.last, append.bytes.size(), rounds_.next());
  return append.bytes;
}

/// Encodes an empty AppendEntries, which asks whether the follower's log matches up to nextIndex.
Bytes Raft::heartbeat_for(Instant now, Follower& follower) {
  const Progress& progress = follower.progress;
  follower.sent = now;
  if (follower.quiet && progress.match() == log_.last()) {
    return encode_message(append_entries_after(commit_));  // A commit notice needs no reply.
  }
  ++follower.unanswered;
  const Index previous =
      progress.state() == Progress::State::snapshot ? Index{} : progress.next() - 1;
  return encoder_.encode(log_, append_entries_after(previous), AppendEncoder::Content::heartbeat)
      .bytes;
}

/// Drops the reply of a wrong disk.
bool Raft::admit(NodeId from, const Appended& reply) const {
  return from == self_ || membership().accepts_disk(from, reply.disk);
}

/// A reply of this term is a sign of life.
void Raft::track_reply(Instant now, Follower& follower, const Appended& reply) {
  follower.heard = now;
  follower.unanswered = 0;
  follower.silent = reply.silent;
}

/// If the follower has acknowledged more entries than it has now, its disk is an old copy. Then
/// this tells it so, and returns true.
bool Raft::track_lost_entries(const Follower& follower, const Appended& rejection,
                              Effects& out) const {
  if (rejection.disk == 0 || !follower.progress.shows_lost_entries(rejection)) {
    return false;
  }
  AppendEntries report = append_entries_after(commit_);
  report.disk = rejection.disk;
  report.acknowledged = follower.progress.match();
  out.send_before_sync(follower.id, encode_message(report));
  return true;
}

/// A follower has more of the log. Its watchers, or a transfer of leadership, may wait for that.
void Raft::track_match(Instant now, Index match, Effects& out) {
  leader_disk_.on_stored_elsewhere(now, std::min(match, leader_disk_.recorded()));
  send_commit_notices(now, out);
  transfer_.advance(now, term_, log_.last(), followers_, out);
}

void Raft::track_commit(Instant now, Effects& out) {
  leader_disk_.on_commit(now, commit_);
  const Duration took = now - commit_progress_;
  if (const Level level = level_of_wait(took); noting(level)) {
    // The event names the member whose reply completed the quorum.
    const auto last = std::ranges::find_if(followers_, [&](const Follower& each) {
      return each.heard == now && each.progress.match() >= commit_;
    });
    const NodeId from = last == followers_.end() ? self_ : last->id;
    note(out, level,
         event("commit")
             .add("index", commit_.value)
             .add("from", from.value)
             .add("us", took.count()));
  }
  commit_progress_ = now;
  if (tuning_ != nullptr) {
    tuning_->on_commit(out);
  }
}

}  // namespace kv::raft
