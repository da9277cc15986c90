#include "phase5_raft/roles/election_timer.h"

#include "common/core/successor.h"
#include "phase5_raft/roles/tuning.h"

namespace kv::raft {

/// The election timeout grows after terms that committed nothing, until this term commits an entry.
Duration ElectionTimer::current_timeout() const {
  const int factor = backoff_.timeout_factor();
  return server_.options.election_timeout * (factor == 1 || term_has_committed() ? 1 : factor);
}

void ElectionTimer::set_deadline(Instant deadline) {
  deadline_ = deadline;
  early_deadline_ = never;
}

Instant ElectionTimer::due_at() const {
  if (deadline_ == never || !may_campaign()) {
    return never;
  }
  const Duration delay = server_.tuning == nullptr ? Duration{} : server_.tuning->election_delay();
  // The candidate waits for up to two syncs, and then the voters do. Heartbeats need no disk, so a
  // dead leader is noticed at the usual time.
  const Duration syncs = awaits_election_ ? 4 * disk_delay_ : Duration{};
  return std::min(early_deadline_, deadline_ + delay + syncs);
}

/// Thesis 4.2.2: a server that is not part of its own latest configuration should still start new
/// elections, as it might still be needed until the new entry is committed. The others may lack
/// that entry, and then need this server's vote.
bool ElectionTimer::may_campaign() const {
  const bool is_voter = server_.configurations.votes_since(server_.commit, server_.self);
  return is_voter && server_.disks.may_vote();
}

/// A follower's reply waits for its running sync, and for the next one.
Duration ElectionTimer::quorum_timeout() const {
  return current_timeout() + 2 * disk_delay_;
}

void ElectionTimer::on_timeout() {
  if (server_.options.ask_votes_again_after > Duration{}) {
    backoff_.begin_election();
  }
  awaits_election_ = false;
}

void ElectionTimer::on_pre_vote_granted() {
  early_deadline_ = never;  // A second candidate could split the vote.
  awaits_election_ = true;
}

void ElectionTimer::on_term_end() {
  backoff_.end_term(term_has_committed());
  awaits_election_ = true;
}

void ElectionTimer::on_leader_message(Instant now) {
  heard_at_ = now;
  backoff_.hear_leader();
  awaits_election_ = false;
}

void ElectionTimer::on_leader_gone(Instant now) {
  early_deadline_ = now + successor_delay(server_.self, server_.leader, server_.membership().voters,
                                          server_.options.heartbeat_every);
}

}  // namespace kv::raft
