// The cooperative termination protocol: how an uncertain participant learns a decision that has not
// arrived. See "Timeout Actions" in section 7.4 of the book (Bernstein, Hadzilacos and Goodman).
//
// A participant is uncertain from its YES until it learns the decision. In that period it must not
// decide alone, however long it waits. Take coordinator 1, participants 2 and 3, and a transaction
// that changes x from 5 to 6. Participant 3 votes Yes, and then the network cuts it off:
//
//       run A                                  run B
//   1.  Participant 2 votes Yes.               Participant 2 votes No, and aborts.
//   2.  Site 1 decides Commit.                 Site 1 decides Abort.
//   3.  The COMMIT for site 3 is lost.         The ABORT for site 3 is lost.
//   4.  Sites 1 and 2 have x = 6.              Sites 1 and 2 have x = 5.
//
// Participant 3 sees the same in both runs: a VOTE-REQ, its own YES, and then silence. If it aborts
// on a timeout, then in run A it keeps x = 5, although the client was told that x is 6. If it
// commits, then in run B it alone has x = 6. Either choice violates AC1 in one of the runs.
//
// So participant 3 keeps x locked, and asks. If it reaches participant 2, it learns the decision
// without the coordinator. If it reaches nobody who knows, it is blocked.
#include "common/core/check.h"
#include "phase3_2pc/coordinator.h"
#include "phase3_2pc/participant.h"

namespace kv::two_phase {

// --- the initiator -------------------------------------------------------------------------------

void Participant::tick(Instant now, Effects& out) {
  while (Held* const held = next_timeout(now)) {
    on_timeout(now, *held, out);
  }
  expire_reads(now, out);
}

/// The participant has timed out while it waits for COMMIT or ABORT.
void Participant::on_timeout(Instant now, Held& held, Effects& out) {
  check(held.is_uncertain());
  // The coordinator's messages say which transactions it has finished. It finished this one without
  // this site's acknowledgement, so the decision is the presumed one (rule C8).
  if (coordinators_.is_before_mark(held.transaction.id)) {
    return decide(now, held, presumes_commit(), out);
  }
  // Rule P5: an uncertain participant never decides alone. It asks again and again, so it reaches a
  // decision when the failures are repaired (AC5).
  start_timer(now, held);
  if (count_timeout(now, held, out)) {
    ask(held);
  }
}

void Participant::ask(const Held& held) {
  check(held.is_uncertain());
  check(held.claim.holds);  // it keeps its locks, however long it is blocked
  // DECISION-REQ goes to the coordinator, which is never uncertain. The answer arrives at
  // on_decision().
  const TxnId txn = held.transaction.id;
  outbox_.inquire(txn.coordinator, txn);
  // Rule P6: if the coordinator is silent, send DECISION-REQ to the other participants too.
  if (held.has_silent_coordinator()) {
    for (const NodeId peer : outbox_.peers()) {
      if (peer != txn.coordinator) {
        outbox_.inquire(peer, txn);
      }
    }
  }
}

// --- the responders ------------------------------------------------------------------------------

/// Rule P7: a participant answers a DECISION-REQ by the book's three cases.
void Participant::on_inquiry(Instant now, NodeId from, const TxnId& txn, Effects& out) {
  check(txn.coordinator != self_);
  const Held* const held = find(txn);
  // The responder has voted Yes, and is uncertain too. It can't help.
  if (held != nullptr && held->is_uncertain()) {
    return;
  }
  // The responder knows the decision. It sends that decision.
  if (const std::optional<bool> commit = known_decision(txn)) {
    return outbox_.send_decision(from, {txn, *commit});
  }
  // The responder has not voted Yes, so it may decide Abort alone. The initiator will rely on that,
  // so the responder must never vote Yes, even after a crash. It writes an abort record, and its
  // messages leave when that record is on disk.
  if (held != nullptr) {
    release_locks(now, txn, out);
  }
  check(!holds(txn));  // no vote on this transaction is pending
  outbox_.record(RecordKind::refused, txn);
  coordinators_.remember_decision(txn, false);
  send_vote(txn, VoteValue::refused);  // a NO, so that the coordinator need not time out
  outbox_.send_decision(from, {txn, false});
}

void Coordinator::on_inquiry(NodeId from, const TxnId& txn) {
  // The coordinator answers only about transactions that it can have begun.
  if (!is_own(txn)) {
    return;
  }
  const Entry* const entry = find(txn);
  // The coordinator has not decided. It could decide Abort now, but the missing votes may be on
  // their way. So it waits, and announces the decision after its timeout at the latest (rule C7).
  if (entry != nullptr && entry->is_undecided()) {
    return;
  }
  // The commit record is not on disk yet, so nobody may hear of the decision (rule C5).
  if (entry != nullptr && entry->state == State::persisting) {
    return;
  }
  // Rule C8: the coordinator sends its decision. It keeps a Commit until no participant is
  // uncertain (GC2). So it can answer ABORT about a transaction that it does not know.
  const bool commit = is_committed(txn);
  check(entry == nullptr || entry->state == State::finished || commit == entry->commit);  // AC1
  outbox_.send_decision(from, {txn, commit});
}

}  // namespace kv::two_phase
