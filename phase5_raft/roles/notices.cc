// The leader's short messages between two heartbeats. A commit notice tells a follower the commit
// index at once. Confirm confirms the leader for a read without the follower's disk (thesis 6.4).
//
// A commit notice is an empty AppendEntries that belongs to no round, and needs no reply.
#include <algorithm>

#include "common/core/check.h"
#include "phase5_raft/raft.h"

namespace kv::raft {

/// A follower whose clients watch keys hears of each commit. If more entries follow, those carry
/// the news.
void Raft::send_commit_notices(Instant now, Effects& out) {
  if (!leads() || commit_ < log_.last()) {
    return;
  }
  for (Follower& each : followers_) {
    if (now < each.watched_until && each.told_commit < commit_ &&
        each.progress.match() >= commit_) {
      each.told_commit = commit_;
      out.send_before_sync(each.id, encode_message(append_entries_after(commit_)));
    }
  }
}

/// The leader replicates to the old members until C-new is committed. A removed member then learns
/// of that commit, so that it starts no more elections. The paper does not tell it.
void Raft::track_removal(Effects& out) const {
  for (const Follower& each : followers_) {
    if (!membership().includes(each.id)) {
      out.send_before_sync(each.id, encode_message(append_entries_after(commit_)));
    }
  }
}

void Raft::schedule_heartbeat(Instant now, NodeId to) {
  check(leads());
  now_ = now;
  if (Follower* const follower = followers_.find(to)) {
    follower->sent = now - options_.heartbeat_every;
  }
}

void Raft::learn_commit(Term term, Index commit) {
  if (term == term_ && !leads()) {
    advance_commit(std::min(commit, last_new_entry_));
  }
}

/// Returns whether a read waits for a heartbeat to this follower. The reply to a heartbeat would
/// wait until the follower's disk has the entries before it, so this sends Confirm instead if it
/// can. Replicas of the first feature level lack that message, and a transfer needs the disk.
bool Raft::read_needs_heartbeat(const Follower& follower, Effects& out) const {
  const Progress& progress = follower.progress;
  const bool asks = rounds_.wanted() && progress.state() == Progress::State::replicate &&
                    progress.match() + 1 < progress.next() && !transfer_.running() &&
                    committed_membership().second.feature_level > first_feature_level;
  if (asks) {
    out.send_before_sync(follower.id,
                         encode_message(Confirm{.term = term_, .round = rounds_.current()}));
  }
  return rounds_.wanted() && !asks;
}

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
  Follower* const follower = followers_.find(from);
  if (follower != nullptr && confirmed.term == term_ && confirmed.round > follower->read_round &&
      membership().accepts_disk(from, confirmed.disk)) {
    follower->read_round = confirmed.round;
    count_rounds();
  }
}

}  // namespace kv::raft
