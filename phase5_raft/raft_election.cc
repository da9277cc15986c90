// Elections: Raft 5.2 and 5.4.1, with PreVote and stickiness (thesis 9.6, 4.2.3).
#include <utility>

#include "common/core/check.h"
#include "common/core/successor.h"
#include "common/wire/fields.h"
#include "phase5_raft/raft.h"

namespace kv::raft {

/// The election timeout. It is longer after terms that committed nothing, until this one has.
Duration Raft::current_timeout() const {
  const int factor = backoff_.timeout_factor();
  return options_.election_timeout * (factor == 1 || term_has_committed() ? 1 : factor);
}

/// Raft 5.2: election timeouts are chosen randomly from a fixed interval, so that in most cases
/// only a single server will time out.
void Raft::reset_election_timer(Instant now) {
  const Duration least = current_timeout() * backoff_.retry_factor();
  election_at_ = now + random_.between(least, 2 * least);
  succeed_at_ = never;
}

/// Thesis 4.2.2: a server that is not part of its own latest configuration should still start new
/// elections, as it might still be needed until the new entry is committed. The others may lack
/// that entry, and then need this server's vote.
bool Raft::may_campaign() const {
  return disks_.speaks() && configurations_.votes_since(commit_, self_);
}

Instant Raft::election_due_at() const {
  return election_at_ == never || !may_campaign()
             ? never
             : std::min(succeed_at_, election_at_ + election_delay());
}

/// Beyond the paper: the leader's process seems to have ended. If it lives after all, the others
/// still hear it and give no pre-votes, and its next message undoes this.
void Raft::give_up_leader(Instant now, Effects& out) {
  note(out, Level::info,
       wire::LogFields{}
           .add("event", "leader_given_up")
           .add("term", term_.value)
           .add("leader", leader_.value));
  succeed_at_ =
      now + successor_delay(self_, leader_, membership().voters, options_.heartbeat_every);
  leader_ = {};
  owes_answer_ = false;
}

// --- the candidate -------------------------------------------------------------------------------

/// In Raft 5.2, a follower that hears nothing, and a candidate after a split vote, start an
/// election at once. Here they first ask in their old term (PreVote). Thesis 9.6: a candidate only
/// increments its term if it first learns from a majority that they would be willing to grant it
/// their votes. So a member that was cut off does not disturb the others.
void Raft::ask_for_pre_votes(Instant now, Effects& out) {
  if (options_.ask_votes_again_after > Duration{}) {
    backoff_.begin_election();
  }
  reset_election_timer(now);
  role_ = Role::pre_candidate;
  leader_ = {};
  owes_answer_ = false;
  request_votes(now, term_ + 1, /*pre=*/true, /*transfer=*/false, out);
  note(out, Level::info,
       wire::LogFields{}
           .add("event", "pre_candidate")
           .add("term", term_.value)
           .add("last", log_.last().value));
}

/// Raft 5.2: to begin an election, a follower increments its current term, votes for itself and
/// asks all others.
void Raft::campaign(Instant now, bool transfer, Effects& out) {
  check(!leads() && may_campaign());
  adopt_term(term_ + 1);
  voted_for_ = self_;
  persist_hard_state(out);
  role_ = Role::candidate;
  reset_election_timer(now);
  request_votes(now, term_, /*pre=*/false, transfer, out);
  note(out, Level::info,
       wire::LogFields{}
           .add("event", "candidate")
           .add("term", term_.value)
           .add("last", log_.last().value)
           .add("last_term", log_.last_term().value));
}

/// These messages wait for our disk even if they have no record. A member whose disk hangs must not
/// lead, so it must not ask for votes. Our own vote comes back from the disk too.
void Raft::request_votes(Instant now, Term term, bool pre, bool transfer, Effects& out) {
  candidacy_.begin({.term = term,
                    .last_index = log_.last(),
                    .last_term = log_.last_term(),
                    .pre = pre,
                    .transfer = transfer});
  candidacy_.ask(now, membership(), out);
  out.sends.push_back({self_, encode_message(Vote{.term = term, .granted = true, .pre = pre})});
}

void Raft::on(Instant now, NodeId from, const Vote& vote, Effects& out) {
  now_ = now;
  if (from != self_ && !membership().accepts_disk(from, vote.disk)) {
    return;
  }
  if (!vote.granted) {
    if (vote.term > term_) {
      follow(now, vote.term, {}, out);  // Raft 5.1
    } else {
      candidacy_.add_refusal(from);
    }
    return;
  }
  const bool pre_counts = vote.pre && role_ == Role::pre_candidate && vote.term == term_ + 1;
  const bool counts = !vote.pre && role_ == Role::candidate && vote.term == term_;
  if (pre_counts || counts) {
    count_vote(now, from, out);
  }
}

void Raft::count_vote(Instant now, NodeId voter, Effects& out) {
  candidacy_.add_vote(voter);
  const auto voted = [this](NodeId node) { return candidacy_.has_vote_of(node); };
  // Raft 5.2: a candidate wins an election if it receives votes from a majority of the servers in
  // the full cluster for the same term. (Raft 6: from both majorities while the configuration is
  // joint.)
  if (!voted(self_) || !membership().has_quorum(voted)) {
    return;  // without our own vote, our disk has not answered
  }
  if (role_ == Role::pre_candidate) {
    campaign(now, false, out);
  } else {
    become_leader(now, out);
  }
}

void Raft::become_leader(Instant now, Effects& out) {
  check(role_ == Role::candidate && voted_for_ == self_);
  role_ = Role::leader;
  leader_ = self_;
  candidacy_.stop_asking();
  // Figure 2, leaders: nextIndex starts after the last log index, and matchIndex at 0.
  followers_.clear();
  update_followers(now);
  leader_disk_.begin_term(log_.last());  // our vote came back from the disk after these entries
  commit_progress_ = now;
  rounds_ = {};
  membership_done_ = {};
  begin_term(now);
  note(out, Level::info,
       wire::LogFields{}
           .add("event", "leader")
           .add("term", term_.value)
           .add("votes", candidacy_.votes())
           .add("of", membership().voters.size())
           .add("last", log_.last().value)
           .add("commit", commit_.value));
}

/// Raft 8: each leader commits a blank no-op entry at the start of its term, because only then does
/// it know which entries are committed. This is also the first heartbeat (Raft 5.2), which is empty
/// in the paper. If the member list lacks information, the entry is the completed list. The members
/// are the same, so it decides like the last list.
void Raft::begin_term(Instant now) {
  Membership list = completed_membership();
  if (list == membership() || list.joint()) {
    term_start_ = propose(now, EntryKind::noop, {});
    return;
  }
  term_start_ = propose(now, EntryKind::membership, wire::encode(list));
  configurations_.add(term_start_, std::move(list), log_.base());
}

// --- the voter -----------------------------------------------------------------------------------

/// Thesis 4.2.3: within the minimum election timeout of hearing from a current leader, a member
/// does not help another one to become leader. A leader hears itself as long as a majority does.
bool Raft::hears_leader(Instant now) const {
  return leads() || (leader_.value != 0 && now - heard_at_ < options_.election_timeout);
}

/// Raft 5.4.1: the log with the later term is more up-to-date; with the same term, the longer one.
bool Raft::up_to_date(const RequestVote& request) const {
  return request.last_term > log_.last_term() ||
         (request.last_term == log_.last_term() && request.last_index >= log_.last());
}

void Raft::on(Instant now, NodeId from, const RequestVote& request, Effects& out) {
  now_ = now;
  if (!disks_.speaks()) {
    return;
  }
  const bool sticks = (request.term > term_ && hears_leader(now)) || bound_by_lease(now);
  if (sticks && !request.transfer) {
    if (request.pre) {
      on_pre_vote_withheld(now, request);
    }
    return;  // no answer at all, unlike in Raft 5.1; its term is ignored too
  }
  if (request.pre) {
    return answer_pre_vote(now, from, request, out);
  }
  if (request.term > term_) {
    follow(now, request.term, {}, out);  // Raft 5.1
  }
  // Raft 5.2: each server will vote for at most one candidate in a given term, on a
  // first-come-first-served basis.
  const bool free = voted_for_.value == 0 || voted_for_ == from;
  // Figure 2, RequestVote 1: reply false if term < currentTerm. 2: if votedFor is null or
  // candidateId, and the candidate's log is at least as up-to-date as the receiver's, grant the
  // vote. Beyond the paper: it votes for none if it knows who won that term.
  const bool granted = request.term == term_ && free && leader_.value == 0 && up_to_date(request);
  if (granted) {
    if (voted_for_ != from) {
      voted_for_ = from;
      persist_hard_state(out);
    }
    reset_election_timer(now);
  }
  if (noting(Level::debug)) {
    note(out, Level::debug,
         wire::LogFields{}
             .add("event", granted ? "vote" : "vote_refused")
             .add("term", request.term.value)
             .add("for", from.value));
  }
  out.sends.push_back(
      {from, encode_message(Vote{.term = term_, .granted = granted, .disk = disks_.own()})});
}

/// Thesis 9.6: says whether it would grant the vote. Its term and its vote stay as they are.
void Raft::answer_pre_vote(Instant now, NodeId from, const RequestVote& request, Effects& out) {
  const bool granted = request.term > term_ && up_to_date(request);
  if (granted) {
    succeed_at_ = never;  // a second candidate could split the vote
  } else {
    on_pre_vote_withheld(now, request);
  }
  out.sends.push_back({from, encode_message(Vote{.term = granted ? request.term : term_,
                                                 .granted = granted,
                                                 .pre = true,
                                                 .disk = disks_.own()})});
}

}  // namespace kv::raft
