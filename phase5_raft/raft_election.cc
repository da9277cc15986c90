// Raft 5.2 and 5.4.1: leader election, and the RequestVote RPC. A round of pre-votes comes first
// (Ongaro's thesis, 9.6), so that a server that was cut off does not depose a leader that works.
#include "common/core/check.h"
#include "phase5_raft/raft.h"
#include "phase5_raft/roles/admission.h"
#include "phase5_raft/roles/log_events.h"

namespace kv::raft {

/// Raft 5.2: election timeouts are chosen randomly from a fixed interval, so that in most cases
/// only a single server will time out.
void Raft::reset_election_timer(Instant now) {
  const Duration shortest = election_timer_.shortest_timeout();
  const Duration timeout = random_.between(shortest, 2 * shortest);
  election_timer_.set_deadline(now + timeout);
}

// --- the candidate -------------------------------------------------------------------------------

/// In Raft 5.2, a timeout starts an election at once. Here the server first asks in its old term.
///
/// The requests wait for our disk, although they have no record. A server whose disk hangs must not
/// lead, so it must not ask for votes.
void Raft::ask_for_pre_votes(Instant now, Effects& out) {
  election_timer_.on_timeout();
  as_follower_.clear_owed_reply();
  reset_election_timer(now);
  role_ = Role::pre_candidate;
  leader_ = {};
  const RequestVote request{
      .term = term_ + 1, .last_index = log_.last(), .last_term = log_.last_term(), .pre = true};
  candidacy_.request_votes(now, request, membership(), out);
  log_pre_candidate(view(), out);
}

/// Thesis 9.6: a candidate only increments its term if it first learns from a majority that they
/// would be willing to grant it their votes.
void Raft::count_pre_vote(Instant now, NodeId from, const Vote& vote, Effects& out) {
  // It answers an earlier round of pre-votes.
  if (role_ != Role::pre_candidate || vote.term != term_ + 1) {
    return;
  }
  candidacy_.add_vote(from);
  if (has_majority_of_votes()) {
    campaign(now, /*transfer=*/false, out);
  }
}

/// Figure 2, candidates: on conversion to candidate, increment currentTerm, vote for self, reset
/// the election timer, and send RequestVote RPCs to all other servers.
void Raft::campaign(Instant now, bool transfer, Effects& out) {
  check(!leads() && election_timer_.may_campaign());
  adopt_term(term_ + 1);
  role_ = Role::candidate;
  voted_for_ = self_;
  persist_hard_state(out);
  reset_election_timer(now);
  RequestVote request{.term = term_, .last_index = log_.last(), .last_term = log_.last_term()};
  request.transfer = transfer;
  candidacy_.request_votes(now, request, membership(), out);
  log_candidate(view(), out);
}

void Raft::on(Instant now, NodeId from, const Vote& vote, Effects& out) {
  now_ = now;
  if (!admit_reply(view(), from, vote)) {
    return;
  }
  if (vote.pre && vote.granted) {
    return count_pre_vote(now, from, vote, out);
  }
  // Raft 5.1: if a candidate discovers that its term is out of date, it reverts to follower state.
  if (!vote.granted && vote.term > term_) {
    return become_follower(now, vote.term, out);
  }
  // This voter has refused.
  if (!vote.granted) {
    return candidacy_.add_refusal(from);
  }
  // This server is no longer a candidate.
  if (role_ != Role::candidate) {
    return;
  }
  // Raft 5.2: only votes for the same term count.
  if (vote.term != term_) {
    return;
  }
  candidacy_.add_vote(from);
  // Figure 2, candidates: if votes are received from a majority of servers, become leader.
  if (has_majority_of_votes()) {
    become_leader(now, out);
  }
}

/// Raft 5.2: a candidate needs votes from a majority of the full cluster. It also votes for itself.
/// Raft 6: in a joint configuration, it needs a majority of C-old and a majority of C-new.
bool Raft::has_majority_of_votes() const {
  const auto voted = [this](NodeId node) { return candidacy_.has_vote_of(node); };
  return voted(self_) && membership().has_quorum(voted);
}

void Raft::become_leader(Instant now, Effects& out) {
  check(role_ == Role::candidate && voted_for_ == self_);
  check(has_majority_of_votes());
  role_ = Role::leader;
  leader_ = self_;
  candidacy_.stop_asking();
  election_timer_.on_election_won();
  // Figure 2: nextIndex[] and matchIndex[] are reinitialized after an election.
  as_leader_.emplace(now, view(), cross_term_, election_timer_.disk_delay());
  update_followers(now);
  log_leader(view(), candidacy_.votes(), out);
  // Raft 8: the leader appends a no-op entry. Figure 2, leaders: upon election, send initial
  // AppendEntries RPCs to each server. They are due at once, so the next tick() sends them.
  begin_term(now);
}

// --- the voter -----------------------------------------------------------------------------------

void Raft::on(Instant now, NodeId from, const RequestVote& request, Effects& out) {
  now_ = now;
  if (!admit_vote_request(view(), now, request)) {
    return;
  }
  if (request.pre) {
    return answer_pre_vote(now, from, request, out);
  }
  // Raft 6: servers disregard RequestVote RPCs when they believe a current leader exists. They
  // neither update their term nor grant their vote, so a removed server can't depose the leader.
  // The exception is an election that the leader itself has asked for, to transfer its office.
  if (request.term > term_ && has_current_leader(now) && !request.transfer) {
    return;
  }
  // Figure 2, all servers: a higher term converts this server to a follower that has not voted.
  if (request.term > term_) {
    become_follower(now, request.term, out);
  }
  const bool granted = may_vote_for(from, request);
  if (granted) {
    check(request.term == term_);  // A vote belongs to the current term.
    // A retried request gets the same vote again, which is already on stable storage.
    if (voted_for_ != from) {
      voted_for_ = from;
      persist_hard_state(out);
    }
    // Figure 2, followers: granting a vote restarts the election timeout.
    reset_election_timer(now);
  }
  log_vote(view(), from, request, granted, out);
  out.send_after_sync(from, disks_.encode_reply(Vote{.term = term_, .granted = granted}));
}

/// Thesis 9.6: the voter says whether it would grant the vote. Its term and vote don't change.
void Raft::answer_pre_vote(Instant now, NodeId from, const RequestVote& request, Effects& out) {
  // Thesis 4.2.3: a server that hears a leader ignores a request for a pre-vote too.
  const bool ignored = is_bound_by_lease(view(), now, request) ||
                       (!request.transfer && request.term > term_ && has_current_leader(now));
  const bool granted = !ignored && request.term > term_ && up_to_date(request);
  adjust_own_election(now, from, request, granted);
  if (!ignored) {
    log_vote(view(), from, request, granted, out);
    const Vote vote{.term = granted ? request.term : term_, .granted = granted, .pre = true};
    out.send_after_sync(from, disks_.encode_reply(vote));
  }
}

/// Raft 6: a server believes in a leader for the minimum election timeout after hearing from it.
bool Raft::has_current_leader(Instant now) const {
  return leads() || (leader_.value != 0 && now - heard_at() < options_.election_timeout);
}

bool Raft::may_vote_for(NodeId candidate, const RequestVote& request) const {
  // Figure 2, RequestVote 1: reply false if term < currentTerm.
  if (request.term < term_) {
    return false;
  }
  // Figure 2, RequestVote 2: votedFor must be null or candidateId. Raft 5.2: each server votes for
  // at most one candidate in a given term, on a first-come-first-served basis.
  if (voted_for_.value != 0 && voted_for_ != candidate) {
    return false;
  }
  // Figure 2 lacks this rule. The term already has its leader, so no other candidate can win it.
  if (leader_.value != 0) {
    return false;
  }
  // Figure 2, RequestVote 2: the candidate's log must be at least as up-to-date as the receiver's.
  return up_to_date(request);
}

/// Raft 5.4.1, the election restriction. A server can win only if it has every committed entry.
///
/// Suppose that there are five servers. S1 has committed entry 7 on S1, S2 and S3, and crashes. The
/// log of S5 ends at entry 6. If S5 won, it would overwrite entry 7, which a client was told is
/// stored. But S5 needs three votes, so it needs S2 or S3. Both have entry 7, and refuse.
bool Raft::up_to_date(const RequestVote& request) const {
  // If the logs end with different terms, the log with the later term is more up-to-date.
  if (request.last_term != log_.last_term()) {
    return request.last_term > log_.last_term();
  }
  // If they end with the same term, the longer log is more up-to-date.
  return request.last_index >= log_.last();
}

}  // namespace kv::raft
