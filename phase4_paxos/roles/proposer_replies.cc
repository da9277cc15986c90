// Decides which of the acceptors' replies reach the rules in proposer.cc. A reply does not count if
// it comes from a lost disk, or from an earlier boot of an acceptor without stable storage.
#include "phase4_paxos/proposer.h"
#include "phase4_paxos/requests/operation_notes.h"

namespace kv::paxos {

/// Returns the sender, or 0 if its Promise must not count.
VoterSet Proposer::admit_promise(Instant now, NodeId from, const Promise& promise) {
  now_ = now;
  links_.on_promise(from);
  const VoterSet acceptor = quorums_.of(from, promise.incarnation);
  // on_promise() drops a late Promise. Here it only shows that the link is slow.
  if (stage_ != Stage::preparing || promise.ballot != ballot_) {
    if (!leading()) {
      links_.on_late_promise();
    }
    return acceptor;
  }
  if (acceptor == 0 || !is_crash_consistent(voter_index(acceptor), promise.boots)) {
    return 0;
  }
  // The parts of a long Promise count only in their order.
  return promise.from == promises_.ask_from(voter_index(acceptor)) ? acceptor : 0;
}

/// Returns the sender, or 0 if its acceptances must not count.
VoterSet Proposer::admit_accepted(Instant now, NodeId from, const Accepted& accepted,
                                  RoleOutput& output) {
  now_ = now;
  const VoterSet acceptor = quorums_.of(from, accepted.incarnation);
  // on_accepted() drops these, and they are no sign that the acceptor follows this leader.
  if (acceptor == 0 || !leading() || accepted.ballot != ballot_) {
    return acceptor;
  }
  if (!is_crash_consistent(voter_index(acceptor), accepted.boots)) {
    return 0;
  }
  acceptors_.heard(voter_index(acceptor), now);
  note_accepted(accepted, from, output);
  return acceptor;
}

/// An acceptor has promised a greater ballot. Returns true if this one continues in spite of that.
bool Proposer::defend_ballot(Instant now, NodeId refuser, RoleOutput& output) {
  pipeline_.refused_by(refuser);
  // A leader first asks the majority. If that still follows, the leader wins a greater ballot, and
  // so gets this acceptor back: see on_confirmed(). Otherwise check_leadership() ends its ballot.
  const bool defends = leading() && !is_leaderless();
  if (defends) {
    heartbeats_.challenge(now, view(), output);
  }
  return defends;
}

// --- long promises -------------------------------------------------------------------------------

/// Returns whether this was the last part of that acceptor's Promise.
bool Proposer::complete_promise(Instant now, VoterSet acceptor, const Promise& promise,
                                RoleOutput& output) {
  acceptors_.heard(voter_index(acceptor), now);
  return promises_.on_part(now, voter_index(acceptor), promise, view(), links_, output);
}

/// The sender is an acceptor that answers this proposer, or another proposer that awaits a Promise.
void Proposer::on_long_promise(Instant now, NodeId from, const LongPromise& coming,
                               RoleOutput& output) {
  if (coming.ballot.node != self_.value) {
    transfer_.end_wait();
    return election_.heard_leader(now);
  }
  links_.on_long_promise(from);
  if (stage_ == Stage::preparing) {
    promises_.await_long_promise(now, view(), links_, output);
  }
}

// --- acceptors without stable storage ------------------------------------------------------------

/// Whether a reply from that acceptor counts. Replies only count together if they are
/// crash-consistent: none of them shows a newer boot of another acceptor that replied (Michael et
/// al., Recovering Shared Objects Without Stable Storage, DISC 2017). Replies from an earlier boot
/// are forgotten.
bool Proposer::is_crash_consistent(std::size_t voter, const Boots& boots) {
  if (boots.empty()) {
    return true;
  }
  if (boots.size() != quorums_.voters().size()) {
    return false;
  }
  boots_.resize(boots.size());
  for (std::size_t i = 0; i < boots.size(); ++i) {
    if (boots[i] > boots_[i]) {
      boots_[i] = boots[i];
      pipeline_.discount(voter_bit(i));
      if (stage_ == Stage::preparing) {
        promises_.discount(i);
      }
    }
  }
  return boots[voter] == boots_[voter];
}

}  // namespace kv::paxos
