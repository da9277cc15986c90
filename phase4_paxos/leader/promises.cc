#include "phase4_paxos/leader/promises.h"

#include "common/core/varint.h"

namespace kv::paxos {

void Promises::begin_ballot(Instant now, Slot from, const Quorums& quorums,
                            const SlowLinks& links) {
  from_ = from;
  promised_ = 0;
  floor_ = {};
  ask_from_.assign(quorums.voters().size(), from);
  has_asked_own_ = false;
  schedule_resend(now);
  give_up_at_ = now + links.stretched(timeout_) + links.phase1_syncs();
}

void Promises::discount(std::size_t voter) {
  promised_ &= ~voter_bit(voter);
  ask_from_[voter] = from_;
}

VoterSet Promises::select_acceptors_to_ask(const ProposerView& proposer) {
  has_asked_own_ = has_asked_own_ || needs_own_promise(proposer);
  return ~promised_ & ~(has_asked_own_ ? 0 : proposer.quorums.of(proposer.self));
}

bool Promises::needs_own_promise(const ProposerView& proposer) const {
  return proposer.quorums.is_majority_from(from_, promised_ | proposer.quorums.of(proposer.self));
}

void Promises::ask_own_acceptor_last(const ProposerView& proposer, RoleOutput& output) {
  if (!has_asked_own_ && needs_own_promise(proposer)) {
    has_asked_own_ = true;
    output.send_before_sync(proposer.self, pack(Prepare{proposer.ballot, from_}));
  }
}

bool Promises::on_part(Instant now, std::size_t voter, const Promise& part,
                       const ProposerView& proposer, const SlowLinks& links, RoleOutput& output) {
  floor_ = std::max(floor_, part.floor);
  if (part.floor > proposer.learner.applied()) {
    // That node's learner is ahead, and may know the current voters.
    output.send_before_sync(proposer.self, pack(CatchUpTo{part.floor}));
  }
  if (part.next <= part.from) {
    return true;
  }
  ask_from_[voter] = part.next;
  extend_ballot(now, links);
  output.send_before_sync(proposer.quorums.voters()[voter].node,
                          pack(Prepare{proposer.ballot, part.next}));
  return false;
}

void Promises::await_long_promise(Instant now, const ProposerView& proposer, const SlowLinks& links,
                                  RoleOutput& output) {
  extend_ballot(now, links);
  output.send_to_others(proposer.quorums.nodes(), pack(LongPromise{proposer.ballot}));
}

/// A Promise, or its next part, is on its way.
void Promises::extend_ballot(Instant now, const SlowLinks& links) {
  give_up_at_ = now + links.stretched(2 * timeout_) + links.phase1_syncs();
}

void Promises::digest_to(Bytes& out) const {
  write_varint(out, promised_);
  write_varint(out, has_asked_own_ ? 1 : 0);
  for (const Slot& slot : ask_from_) {
    write_varint(out, slot.value);
  }
}

}  // namespace kv::paxos
