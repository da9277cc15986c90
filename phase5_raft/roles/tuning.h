// Lets one object change whom a Raft member sends to and when, and when it takes part in elections.
// The CS3700 replica uses it, because its course counts messages. The store's replicas have none.
#pragma once

#include "phase5_raft/raft.h"

namespace kv::raft {

class Tuning {
 public:
  /// Attaches itself to `raft`, which calls it from then on. It must outlive the last call of
  /// `raft`.
  explicit Tuning(Raft& raft)
      : raft_(raft),
        options_(raft.options_),
        commit_progress_(raft.commit_progress_),
        random_(raft.random_),
        election_at_(raft.election_at_),
        followers_(raft.followers_),
        rounds_(raft.rounds_) {
    raft.tuning_ = this;
  }
  virtual ~Tuning() = default;
  Tuning(const Tuning&) = delete;
  Tuning& operator=(const Tuning&) = delete;

  /// Runs before the leader's messages leave. It may set Follower::waits and Follower::quiet.
  virtual void choose_followers(Instant now, bool has_new_entries) = 0;
  /// Returns when the leader sends again, even if nothing is new and no heartbeat is due.
  virtual Instant send_again_at(Instant now) const = 0;
  /// Runs after the leader's commit index has risen.
  virtual void on_commit(Effects& out) = 0;
  /// Returns how much longer than the others this member waits before it asks for votes.
  virtual Duration election_delay() const = 0;
  /// Returns whether this member must ignore all requests for votes, in any term.
  virtual bool bound_by_lease(Instant now) const = 0;
  /// Runs when another member misses the leader, and this one would not vote for it.
  virtual void on_pre_vote_withheld(Instant now, const RequestVote& request) = 0;

 protected:
  // A tuning reaches only these private parts of Raft. It can't change the term, vote or log.
  AppendEntries notice_of_commit() const { return raft_.append_entries_after(raft_.commit_); }

  const Raft& raft_;
  const RaftOptions& options_;
  const Instant& commit_progress_;
  Random& random_;
  Instant& election_at_;
  Followers& followers_;
  HeartbeatRounds& rounds_;
};

}  // namespace kv::raft
