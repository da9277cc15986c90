// PreVote and leader stickiness (thesis 9.6 and 4.2.3). Together they keep a member that was cut
// off from deposing a leader that works.
#include "phase5_raft/beyond/tuning.h"
#include "phase5_raft/raft.h"

namespace kv::raft {

/// In Raft 5.2, a timeout starts an election at once. Here the member first asks in its old term.
/// Thesis 9.6: a candidate only increments its term if it first learns from a majority that they
/// would be willing to grant it their votes.
///
/// The requests wait for our disk, although they have no record. A member whose disk hangs must not
/// lead, so it must not ask for votes.
void Raft::ask_for_pre_votes(Instant now, Effects& out) {
  if (options_.ask_votes_again_after > Duration{}) {
    backoff_.begin_election();
  }
  reset_election_timer(now);
  role_ = Role::pre_candidate;
  leader_ = {};
  reply_pending_ = false;
  const RequestVote request{
      .term = term_ + 1, .last_index = log_.last(), .last_term = log_.last_term(), .pre = true};
  candidacy_.request_votes(now, request, membership(), out);
  note(out, Level::info, event("pre_candidate").add("last", log_.last().value));
}

/// Drops the vote of a wrong disk, and counts a granted pre-vote.
bool Raft::admit(Instant now, NodeId from, const Vote& vote, Effects& out) {
  now_ = now;
  if (from != self_ && !membership().accepts_disk(from, vote.disk)) {
    return false;
  }
  if (!vote.pre || !vote.granted) {
    return true;
  }
  if (role_ == Role::pre_candidate && vote.term == term_ + 1) {
    candidacy_.add_vote(from);
    if (has_majority_of_votes()) {
      campaign(now, /*transfer=*/false, out);
    }
  }
  return false;
}

/// Ignores a request that this member must not answer, and answers a request for a pre-vote.
bool Raft::admit(Instant now, NodeId from, const RequestVote& request, Effects& out) {
  now_ = now;
  // This disk may have forgotten an earlier vote.
  if (!disks_.may_vote()) {
    return false;
  }
  // A lease binds this member to its leader, unless that leader asked for the election.
  const bool leased = !request.transfer && tuning_ != nullptr && tuning_->bound_by_lease(now);
  if (!request.pre) {
    return !leased;
  }
  // Thesis 4.2.3: a member that hears a leader ignores a request for a pre-vote too.
  const bool ignored =
      leased || (!request.transfer && request.term > term_ && has_current_leader(now));
  // Thesis 9.6: the voter says whether it would grant the vote. Its term and vote don't change.
  const bool granted = !ignored && request.term > term_ && up_to_date(request);
  if (granted) {
    early_election_at_ = never;  // A second candidate could split the vote.
  } else if (tuning_ != nullptr) {
    tuning_->on_pre_vote_withheld(now, request);
  }
  if (!ignored) {
    note_vote(from, request, granted, out);
    const Vote vote{.term = granted ? request.term : term_, .granted = granted, .pre = true};
    out.send_after_sync(from, encode_reply(vote));
  }
  return false;
}

}  // namespace kv::raft
