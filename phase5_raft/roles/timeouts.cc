// Decides when an election starts, when a leader gives up, and when the owner must call tick().
// The transport's signals about slow links, closed ports, busy replicas and slow disks move these
// timeouts.
#include <algorithm>

#include "common/core/successor.h"
#include "phase5_raft/raft.h"
#include "phase5_raft/roles/tuning.h"

namespace kv::raft {

/// The election timeout grows after terms that committed nothing, until this term commits an entry.
Duration Raft::current_timeout() const {
  const int factor = backoff_.timeout_factor();
  return options_.election_timeout * (factor == 1 || term_has_committed() ? 1 : factor);
}

/// A follower's reply waits for its running sync, and for the next one.
Duration Raft::quorum_timeout() const {
  return current_timeout() + 2 * leader_disk_.disk_delay();
}

/// Thesis 4.2.2: a server that is not part of its own latest configuration should still start new
/// elections, as it might still be needed until the new entry is committed. The others may lack
/// that entry, and then need this server's vote.
bool Raft::may_campaign() const {
  return disks_.may_vote() && configurations_.votes_since(commit_, self_);
}

Instant Raft::election_due_at() const {
  if (election_at_ == never || !may_campaign()) {
    return never;
  }
  const Duration delay = tuning_ == nullptr ? Duration{} : tuning_->election_delay();
  // The candidate waits for up to two syncs, and then the voters do. Heartbeats need no disk, so a
  // dead leader is noticed at the usual time.
  const Duration syncs = awaits_election_ ? 4 * leader_disk_.disk_delay() : Duration{};
  return std::min(early_election_at_, election_at_ + delay + syncs);
}

void Raft::track_leadership(Instant now, Effects& out) {
  send_pending_ = send_pending_ || (tuning_ != nullptr && now >= tuning_->send_again_at(now));
  track_withheld_snapshot(now, out);
  transfer_.advance(now, term_, log_.last(), followers_, out);
}

/// Only the CS3700 replica repeats a request for a vote: see RaftOptions::ask_votes_again_after.
/// The store's replicas wait for the next election.
void Raft::track_candidacy(Instant now, Effects& out) {
  if (now >= candidacy_.ask_again_at()) {
    candidacy_.ask(now, membership(), out);
  }
}

Instant Raft::wake_at() const {
  if (!leads()) {
    return reply_pending_ ? now_ : std::min(election_due_at(), candidacy_.ask_again_at());
  }
  if (rounds_.wanted() || (send_pending_ && !leader_disk_.gathers(now_, log_.last()))) {
    return now_;
  }
  Instant at = std::min({followers_.quorum_heard(membership(), now_) + quorum_timeout(),
                         tuning_ == nullptr ? never : tuning_->send_again_at(now_),
                         leader_disk_.hangs_at(), transfer_.deadline()});
  if (send_pending_) {
    at = std::min(at, leader_disk_.record_at(now_));
  }
  for (const Follower& each : followers_) {
    at = std::min(at, followers_.heartbeat_at(each));
  }
  return at;
}

void Raft::on(Instant now, NodeId from, const wire::LinkSignal& signal, Effects& out) {
  now_ = now;
  if (const auto delay = signal.disk_delay()) {
    return leader_disk_.set_disk_delay(*delay);
  }
  // This replica was busy, so its disk is not to blame for the wait.
  if (from == self_) {
    return leader_disk_.restart_timeout(now);
  }
  Follower* const follower = followers_.find(from);
  if (follower != nullptr && signal.shows_transfer()) {
    follower->moved = now;
    snapshot_sender_.on_bytes_moved(now, *follower);
  }
  if (follower != nullptr && signal.event == wire::LinkEvent::watched) {
    follower->watched_until = now + wire::watched_for;
    send_commit_notices(now, out);
  }
  const bool from_leader = role_ == Role::follower && from == leader_;
  // The leader's process seems to have ended, so the election starts early. If the leader is alive,
  // the others still hear it and give no pre-votes, and its next message undoes this.
  if (from_leader && signal.event == wire::LinkEvent::refused) {
    note(out, Level::info, event("leader_given_up").add("leader", leader_.value));
    early_election_at_ =
        now + successor_delay(self_, leader_, membership().voters, options_.heartbeat_every);
    leader_ = {};
    reply_pending_ = false;
  }
  // Only arriving bytes count. A replica that receives our bytes may no longer lead.
  if (signal.event != wire::LinkEvent::arriving) {
    return;
  }
  if (from_leader) {
    heard_at_ = now;
    reset_election_timer(now);
  }
  snapshot_receiver_.on_bytes_arriving(now, from, leader_, commit_);
}

}  // namespace kv::raft
