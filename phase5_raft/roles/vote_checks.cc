// Keeps votes away from the rules of raft_election.cc if a disk may have forgotten its earlier
// ones, or if a lease binds the voter.
#include "phase5_raft/raft.h"
#include "phase5_raft/roles/tuning.h"

namespace kv::raft {

/// Drops the vote of a wrong disk.
bool Raft::admit(NodeId from, const Vote& vote) const {
  return from == self_ || membership().accepts_disk(from, vote.disk);
}

/// Drops the request if this disk may have forgotten an earlier vote, or if a lease forbids a vote.
bool Raft::admit(Instant now, const RequestVote& request) const {
  return disks_.may_vote() && (request.pre || !is_bound_by_lease(now, request));
}

/// A lease binds this member to its leader, unless that leader asked for the election.
bool Raft::is_bound_by_lease(Instant now, const RequestVote& request) const {
  return !request.transfer && tuning_ != nullptr && tuning_->bound_by_lease(now);
}

void Raft::track_election_timeout() {
  if (options_.ask_votes_again_after > Duration{}) {
    backoff_.begin_election();
  }
  reply_pending_ = false;
  awaits_election_ = false;
}

void Raft::track_pre_vote(Instant now, NodeId from, const RequestVote& request, bool granted) {
  if (granted) {
    early_election_at_ = never;  // A second candidate could split the vote.
    awaits_election_ = true;
    if (leader_disk_.disk_delay() > Duration{}) {
      reset_election_timer(now);
      // Requests wait for slow disks, and then leave together. The lower node goes first.
      role_ = role_ == Role::pre_candidate && from < self_ ? Role::follower : role_;
    }
  } else if (tuning_ != nullptr) {
    tuning_->on_pre_vote_withheld(now, request);
  }
}

}  // namespace kv::raft
