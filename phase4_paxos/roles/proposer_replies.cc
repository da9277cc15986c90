// Fetches the acceptors' replies, and decides which of them reach the rules in proposer.cc. A reply
// does not count if it comes from a lost disk, or from an earlier boot of an acceptor without
// stable storage.
#include <algorithm>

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
  return promise.from == phase1_.ask_from[voter_index(acceptor)] ? acceptor : 0;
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
  if (defends && !challenge_) {
    challenge_ = heartbeats_.next_round();
    send_heartbeat(now, output);
  }
  return defends;
}

// --- fetching promises ---------------------------------------------------------------------------

/// Returns the acceptors that have not promised. The acceptor beside this proposer comes last. If
/// there is a leader after all, the others refuse, and our own acceptor still follows it.
VoterSet Proposer::select_acceptors_to_ask() {
  phase1_.has_asked_own = phase1_.has_asked_own || needs_own_promise();
  return ~phase1_.promised & ~(phase1_.has_asked_own ? 0 : quorums_.of(self_));
}

bool Proposer::needs_own_promise() const {
  return quorums_.is_majority_from(phase1_.from, phase1_.promised | quorums_.of(self_));
}

void Proposer::ask_own_acceptor_last(RoleOutput& output) {
  if (!phase1_.has_asked_own && needs_own_promise()) {
    phase1_.has_asked_own = true;
    output.send_before_sync(self_, pack(Prepare{ballot_, phase1_.from}));
  }
}

/// Returns whether this was the last part of the Promise. Otherwise it asks for the next part.
bool Proposer::complete_promise(Instant now, NodeId from, const Promise& promise,
                                RoleOutput& output) {
  const std::size_t voter = voter_index(quorums_.of(from, promise.incarnation));
  acceptors_.heard(voter, now);
  phase1_.floor = std::max(phase1_.floor, promise.floor);
  if (promise.floor > learner_.applied()) {
    // That node's learner is ahead, and may know the current voters.
    output.send_before_sync(self_, pack(CatchUpTo{promise.floor}));
  }
  if (promise.next <= promise.from) {
    return true;
  }
  phase1_.ask_from[voter] = promise.next;
  extend_ballot(now);
  output.send_before_sync(from, pack(Prepare{ballot_, promise.next}));
  return false;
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
    await_long_promise(now, output);
  }
}

/// No proposer should start a new ballot now: it would have to fetch the Promise again.
void Proposer::await_long_promise(Instant now, RoleOutput& output) {
  extend_ballot(now);
  send_to_others(pack(LongPromise{ballot_}), output);
}

/// A Promise, or its next part, is on its way.
void Proposer::extend_ballot(Instant now) {
  phase1_.give_up_at = now + links_.stretched(2 * options_.election_min) + links_.phase1_syncs();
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
        phase1_.promised &= ~voter_bit(i);
        phase1_.ask_from[i] = phase1_.from;
      }
    }
  }
  return boots[voter] == boots_[voter];
}

}  // namespace kv::paxos
