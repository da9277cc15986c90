// Lets one object change whom a Raft member sends to and when, and when it takes part in elections.
// The CS3700 replica uses it, because its course counts messages. The store's replicas have none.
#pragma once

#include <optional>

#include "phase5_raft/raft.h"

namespace kv::raft {

class Tuning {
 public:
  /// Attaches itself to `raft`, which calls it from then on. It must outlive the last call of
  /// `raft`.
  explicit Tuning(Raft& raft) : Tuning(raft, raft.attach(*this)) {}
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
  /// Returns the leader's state. Call it only while the member leads.
  Leader& leader() const { return as_leader_.value(); }
  AppendEntries notice_of_commit() const { return leader().commit_notice(); }

  const Raft& raft_;
  const RaftOptions& options_;
  Random& random_;
  ElectionTimer& election_timer_;

 private:
  Tuning(const Raft& raft, const Raft::TunableParts& parts)
      : raft_(raft),
        options_(parts.options),
        random_(parts.random),
        election_timer_(parts.timer),
        as_leader_(parts.as_leader) {}

  std::optional<Leader>& as_leader_;
};

}  // namespace kv::raft
