// Raft 8: read-only operations need no log entry, but they must not return stale data. The leader
// takes two precautions.
//
// The other rules of Raft 8 are outside this class. Where the paper redirects a client to the
// leader, ForwardedWrites passes the command on. StateMachine keeps each client's latest serial
// number with its response, so it executes a retried command only once.
#include <utility>

#include "common/core/check.h"
#include "common/wire/fields.h"
#include "phase5_raft/raft.h"

namespace kv::raft {

/// The first precaution: a leader must know which entries are committed. It has all of them (Leader
/// Completeness), but at the start of its term it may not know which those are. So it appends a
/// blank no-op entry. Once that entry is committed, knows_commit() is true.
void Raft::begin_term(Instant now) {
  Membership completed = completed_membership();
  if (completed == membership() || completed.joint()) {
    propose(now, EntryKind::noop, {});
  } else {
    // The member list lacks a disk or the cluster's ID, so the completed list replaces the no-op.
    // The members stay the same, and so do the quorums.
    const Index index = propose(now, EntryKind::membership, wire::encode(completed));
    configurations_.add(index, std::move(completed), log_.base());
  }
  check(log_.last() == as_leader_->term_start() && log_.last_term() == term_);
}

/// The second precaution: a leader must check whether it has been deposed before it answers a read.
/// It exchanges heartbeats with a majority. Only a round of heartbeats that begins after the read
/// arrived can show that, so this returns the number of the next round. The class Reads holds the
/// read until that round is answered.
std::uint64_t Raft::confirm(Instant now) {
  check(leads());
  now_ = now;
  as_leader_->rounds().want();
  return as_leader_->rounds().next();
}

/// Finds the latest round of heartbeats that a majority has answered in this term. No newer leader
/// had been elected when that round began.
void Raft::count_rounds() {
  const auto answered = [](const Follower& each) { return each.last_answered_round(); };
  HeartbeatRounds& rounds = as_leader_->rounds();
  rounds.confirm(as_leader_->followers().quorum_value(membership(), rounds.current(), answered));
}

}  // namespace kv::raft
