// The participant's side of two-phase commit, while no message is missing: steps 2 and 4 in section
// 7.4 of the book (Bernstein, Hadzilacos and Goodman). termination.cc has its timeout actions.
// coordinator.cc maps the book's words to ours, and says which calls you can skip.
#include "phase3_2pc/participant.h"

#include "common/core/check.h"

namespace kv::two_phase {

// --- phase 1: vote -------------------------------------------------------------------------------

// In the book, a participant may time out while it waits for VOTE-REQ, and abort. Here the VOTE-REQ
// brings the transaction itself, so there is nothing to abort before it arrives.
void Participant::on_prepare(Instant now, Transaction&& transaction, Effects& out) {
  check(transaction.id.coordinator != self_);  // a coordinator sends itself no VOTE-REQ
  // A participant votes only once, and not after it has decided (AC2). If a VOTE-REQ is repeated
  // after its YES, needs_vote() repeats that YES.
  if (!needs_vote(transaction)) {
    return;
  }
  // Step 2: the participant votes Yes only if it can commit whatever happens. So it first locks the
  // transaction's keys.
  request_locks(now, std::move(transaction), out);
}

/// The transaction gets its locks, or waits for them. If it may not wait, it "dies": the vote is
/// No.
void Participant::request_locks(Instant now, Transaction&& transaction, Effects& out) {
  const TxnId txn = transaction.id;
  auto held = std::make_unique<Held>(std::move(transaction));
  held->since = now;
  LockChanges changes;
  const LockTable::Verdict verdict = locks_.take(held->claim, changes);
  if (verdict == LockTable::Verdict::dies) {
    return send_vote(txn, VoteValue::busy);
  }
  Held& kept = *held_.emplace(txn, std::move(held)).first->second;
  if (verdict == LockTable::Verdict::granted) {
    cast_vote(now, kept, out);
  }
  apply_lock_changes(now, changes, out);
}

/// When one transaction releases its keys, the next one gets them, and others may have to die.
void Participant::apply_lock_changes(Instant now, LockChanges& changes, Effects& out) {
  for (const Claim* claim : changes.died) {
    const TxnId txn = claim->txn;
    send_vote(txn, VoteValue::busy);
    held_.erase(txn);
  }
  for (const Claim* claim : changes.granted) {
    if (claim->own()) {
      own_.on_granted(claim->ticket);
    } else if (Held* const held = find(claim->txn)) {
      cast_vote(now, *held, out);
    }
  }
  changes.died.clear();
  changes.granted.clear();
}

/// `held` is a transaction that has reached this site, and is not decided here yet.
void Participant::cast_vote(Instant now, Held& held, Effects& out) {
  check(held.claim.holds);      // it has its locks
  check(!held.is_uncertain());  // it has not voted Yes before
  const TxnId txn = held.transaction.id;
  const VoteValue vote = choose_vote(now, held, out);  // Yes, unless its disk is full, for example
  // Rule P1 (step 2): a participant that votes No decides Abort at once, and stops. It needs no
  // record, because recovery aborts a transaction without a yes record (rule P8).
  if (vote != VoteValue::yes) {
    send_vote(txn, vote);
    return release_locks(now, txn, out);
  }
  // Rule P2 (7.4, Recovery): write a yes record to the DT log before sending YES. The record has
  // all that a commit needs, even after a crash. The Outbox holds the vote until it is on disk.
  outbox_.record(RecordKind::prepared, held.transaction);
  send_vote(txn, VoteValue::yes);
  // The uncertainty period begins. If the decision does not come in time, on_timeout() continues.
  become_uncertain(held);
  held.sent_at = now;
  start_timer(now, held);
}

// --- phase 2: obey the decision ------------------------------------------------------------------

void Participant::on_decision(Instant now, const Decision& decision, Effects& out) {
  const TxnId txn = decision.txn;
  check(txn.coordinator != self_);  // a coordinator decides by itself
  Held* const held = find(txn);
  // A COMMIT before our YES would violate AC3, so ignore it.
  if (decision.commit && held != nullptr && !held->is_uncertain()) {
    return;
  }
  if (held != nullptr && held->is_uncertain()) {
    // Rule P3 (step 4): a participant that has voted Yes decides what the message says.
    decide(now, *held, decision.commit, out);
  } else if (!decision.commit) {
    // A participant that has not voted Yes may abort. One that has decided changes nothing (AC2).
    abort_unless_decided(now, txn, out);
  }
  check(!holds(txn));  // the transaction is over at this site, and has no locks
  // Rule P4 (7.4, GC2): acknowledge the decision, so that the coordinator can forget it.
  acknowledge(decision);
}

/// Ends the uncertainty period.
void Participant::decide(Instant now, Held& held, bool commit, Effects& out) {
  const TxnId txn = held.transaction.id;
  // 7.4, Recovery: write a commit or abort record to the DT log. Only the acknowledgement waits for
  // this record. If a crash loses it, the participant is uncertain again, and asks (rule P8).
  outbox_.record_later(commit ? RecordKind::committed : RecordKind::aborted, txn);
  // Carry out the decision. Only after that may the site delete the transaction's records (GC1).
  if (commit) {
    state_->apply(held.transaction);
  }
  // Another participant may still be uncertain, and ask for this decision (rule P7).
  coordinators_.remember_decision(txn, commit);
  report_outcome(now, held, commit, out);  // to the log, and to a client that waits at this site
  // Only now may other transactions read or write these keys.
  release_locks(now, txn, out);
}

}  // namespace kv::two_phase
