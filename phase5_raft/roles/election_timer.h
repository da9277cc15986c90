// Decides when a server starts an election, and how long a leader may go without a majority.
//
// Raft::reset_election_timer() draws the paper's random deadline. This class adds three things. The
// timeout grows while terms commit nothing. Slow disks get the time for their syncs. And the
// election starts early if the leader's process has ended.
#pragma once

#include <algorithm>

#include "common/core/time.h"
#include "phase5_raft/leader/election_backoff.h"
#include "phase5_raft/roles/server_view.h"

namespace kv::raft {

class ElectionTimer {
 public:
  explicit ElectionTimer(const ServerView& server) : server_(server) {}

  /// Returns the lower end of the interval from which the next timeout is drawn.
  Duration shortest_timeout() const { return current_timeout() * backoff_.retry_factor(); }
  /// Restarts the timer, and cancels an early election.
  void set_deadline(Instant deadline);
  /// Moves the deadline to `latest`, unless it is earlier already.
  void limit_deadline(Instant latest) { deadline_ = std::min(deadline_, latest); }
  /// Returns when this server starts an election. Returns `never` unless may_campaign().
  Instant due_at() const;
  /// Returns whether this server may be a candidate.
  bool may_campaign() const;
  /// Returns how long a leader may hear no majority before it steps down.
  Duration quorum_timeout() const;

  /// Returns when a leader was last heard; before that, the time of the start.
  Instant heard_at() const { return heard_at_; }
  void set_heard_at(Instant now) { heard_at_ = now; }
  /// The members' syncs take up to this time: see wire::LinkSignal::slow_disks().
  Duration disk_delay() const { return disk_delay_; }
  void set_disk_delay(Duration delay) { disk_delay_ = delay; }

  /// The timer has run out, and this server is about to ask for pre-votes.
  void on_timeout();
  /// This server has promised its pre-vote to another one.
  void on_pre_vote_granted();
  /// This server is about to adopt a later term.
  void on_term_end();
  void on_election_won() { awaits_election_ = false; }
  /// A whole message of this term's leader has arrived.
  void on_leader_message(Instant now);
  /// The leader's port refuses connections. The voters then start elections one after another.
  void on_leader_gone(Instant now);

 private:
  bool term_has_committed() const { return server_.log.term_at(server_.commit) == server_.term; }
  Duration current_timeout() const;

  const ServerView server_;
  Instant deadline_ = never;
  Instant early_deadline_ = never;  // set after the leader's process has ended
  Instant heard_at_{};
  ElectionBackoff backoff_;
  Duration disk_delay_{};
  bool awaits_election_ = false;  // an election is running, and may be waiting for disks
};

}  // namespace kv::raft
