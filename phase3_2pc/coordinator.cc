// The coordinator's side of two-phase commit. "The book" is Bernstein, Hadzilacos and Goodman,
// Concurrency Control and Recovery in Database Systems. Steps 1 to 4 are those of its section 7.4.
// The numbers of the rules, C1 to C9 and P1 to P8, are ours: the README lists them.
//
//   message        in the code     record      in the code
//   VOTE-REQ       prepare         start-2PC   collecting
//   YES, NO        vote            yes         prepared
//   COMMIT, ABORT  decision        commit      decided (coordinator), committed (participant)
//   DECISION-REQ   inquire         abort       aborted (after a YES), refused (by rule P7)
//
// The comments also cite the book's conditions for atomic commitment:
//
//   AC1  All sites that decide reach the same decision.
//   AC2  A site never reverses its decision.
//   AC3  The decision is Commit only if all have voted Yes.
//   AC4  If all vote Yes and nothing fails, the decision is Commit.
//   AC5  When all failures are repaired, every site decides in the end.
//
// The book's recovery decides Abort when it finds no commit record. So our coordinator writes no
// abort record, and forgets an Abort at once. coordinator.h describes the opposite choice.
//
// You can skip every call named report_*(). It informs the log, the counters or the client.
#include "phase3_2pc/coordinator.h"

#include "common/core/check.h"

namespace kv::two_phase {

// --- phase 1: collect the votes ------------------------------------------------------------------

/// Every site takes part in every transaction, so no list of participants is sent or logged. This
/// site has locked the transaction's keys already, and `ticket` names those locks.
const Transaction& Coordinator::begin(Instant now, Ticket ticket, Transaction&& transaction,
                                      Instant deadline) {
  check(is_ready());  // the site has finished its recovery
  Entry& entry = add_entry(now, ticket, std::move(transaction), deadline);
  // 7.4, Recovery: a start-2PC record lets recovery find an undecided transaction, and abort it.
  record_start_if_needed(entry.id());
  // Rule C1 (step 1): send VOTE-REQ to all participants, and set a timeout for their votes.
  if (!participants().empty()) {
    outbox_.prepare(entry.transaction);
    start_timer(now, entry);
  }
  close_if_all_voted(entry);  // without participants, only the coordinator's own Yes counts
  return entry.transaction;
}

std::optional<Aborted> Coordinator::on_vote(Instant now, NodeId from, const Vote& vote,
                                            Effects& out) {
  Entry* const entry = find(vote.txn);
  // A late vote can't change the decision (AC2). But the sender of a late YES is uncertain, so the
  // coordinator answers it like a DECISION-REQ.
  if (entry == nullptr || entry->state != State::voting) {
    if (vote.value == VoteValue::yes) {
      on_inquiry(from, vote.txn);
    }
    return std::nullopt;
  }
  check(!entry->votes.has_all(participants()));  // the coordinator still waits for a vote
  report_vote(now, *entry, from, vote.value, out);
  // Rule C2 (step 3): a single NO decides Abort.
  if (vote.value != VoteValue::yes) {
    return decide_abort(now, *entry, {Aborted::Cause::vote, from, vote.value}, out);
  }
  entry->votes.add(from, participants());
  close_if_all_voted(*entry);
  return std::nullopt;
}

void Coordinator::close_if_all_voted(Entry& entry) {
  check(entry.state == State::voting);
  // Rule C3 (step 3): decide Commit if every participant has voted Yes (AC4), and only then (AC3).
  // The coordinator's own vote is Yes, or it would not have begun the transaction.
  if (entry.votes.has_all(participants())) {
    entry.state = State::voted;
    voted_.push_back(entry.id().sequence);  // record_commits() takes it from here
  }
}

// --- phase 2: decide, and announce the decision --------------------------------------------------

/// At the end of a turn, all transactions that have their votes share one write to the disk.
void Coordinator::record_commits(Effects& out) {
  if (voted_.empty()) {
    return;
  }
  ++last_flush_;
  for (const std::uint64_t sequence : voted_) {
    Entry& entry = entry_at(sequence);
    decide_commit(entry);
    // The store changes before the commit point, so that a snapshot has all that the records so far
    // have. The keys stay locked until announce_commit(), so nobody reads the change earlier.
    participant_.apply_own(entry.ticket, entry.transaction);
    report_decided(entry, out);
    persisting_.push_back({last_flush_, sequence});
  }
  voted_.clear();
  outbox_.send_to_self_when_durable({boot_, last_flush_});  // arrives at on_durable()
}

void Coordinator::decide_commit(Entry& entry) {
  check(entry.state == State::voted && !entry.commit);  // AC2: it decides only once
  check(entry.votes.has_all(participants()));           // AC3
  entry.state = State::persisting;
  entry.commit = true;
  // Rule C4 (7.4, Recovery): write a commit record to the DT log. The transaction is committed at
  // the moment when this record is on disk. Then on_durable() continues.
  outbox_.record(RecordKind::decided, entry.transaction);
}

/// Rule C5 (7.4, Recovery): send COMMIT only after the commit record is on disk. The client's
/// answer waits for that too.
///
/// Why must the commit record come first? Suppose that coordinator 1 sent COMMIT at once:
///
///   1. Participant 2 receives COMMIT, and commits. The COMMIT for participant 3 is lost.
///   2. Site 1 crashes before the record reaches its disk.
///   3. Site 1 restarts, finds no commit record, and decides Abort.
///   4. Participant 3 asks site 1, and aborts. Sites 2 and 3 now disagree, against AC1.
std::optional<Ticket> Coordinator::on_durable(Instant now, const Durable& durable, Effects& out) {
  // An earlier boot of this role has asked for the message.
  if (durable.boot != boot_) {
    return std::nullopt;
  }
  boot_durable_ = true;  // the boot number is this boot's first record
  // The oldest commit record is not on disk yet.
  if (persisting_.empty() || persisting_.front().flush > durable.flush) {
    return std::nullopt;
  }
  Entry& entry = entry_at(persisting_.front().sequence);
  persisting_.pop_front();
  const Ticket ticket = entry.ticket;
  report_commit(entry.id());
  announce_commit(now, entry, out);
  return ticket;
}

void Coordinator::announce_commit(Instant now, Entry& entry, Effects& out) {
  check(entry.state == State::persisting && entry.commit);
  check(entry.votes.has_all(participants()));  // AC3
  // Step 3: send COMMIT to all participants.
  outbox_.commit(entry.id());
  // This site has applied the changes with its commit record. Now it unlocks the keys.
  participant_.release(now, entry.ticket, out);
  await_acks(now, entry);
}

Aborted Coordinator::decide_abort(Instant now, Entry& entry, AbortReason reason, Effects& out) {
  check(entry.is_undecided() && !entry.commit);  // AC2: a decision is never reversed
  Aborted aborted = report_abort(entry, reason, out);
  // Step 3: send ABORT. The book sends it to those that voted Yes. Here all participants get it,
  // because a YES may still be on its way. ABORT need not wait for the DT log: the coordinator
  // would decide Abort again after a crash.
  outbox_.abort(entry.id());
  // This site aborts too, and unlocks the keys.
  participant_.release(now, entry.ticket, out);
  await_acks(now, entry);
  return aborted;
}

// --- garbage collection --------------------------------------------------------------------------

/// GC2: at least one site keeps a transaction's records until all sites have carried out the
/// decision. Here the coordinator is that site, and the others tell it by acknowledgements.
void Coordinator::await_acks(Instant now, Entry& entry) {
  check(entry.commit == (entry.state == State::persisting));  // only a Commit has a record
  // An uncertain participant may ask at any later time, so the coordinator keeps a Commit.
  if (!forget_if_presumed(entry)) {
    entry.state = State::announcing;
    start_timer(now, entry);  // each timeout repeats the decision
  }
}

void Coordinator::on_ack(NodeId from, const TxnId& txn) {
  Tally* const acks = awaited_acks(txn);
  // The coordinator does not wait for acknowledgements of this transaction.
  if (acks == nullptr) {
    return;
  }
  acks->add(from, participants());
  // Rule C6 (7.4, GC2): keep the decision until every participant has acknowledged it.
  if (!acks->has_all(participants())) {
    return;
  }
  // All sites have carried out the decision, so the transaction's records may go.
  forget(txn);
  check(awaited_acks(txn) == nullptr);  // a repeated acknowledgement ends nothing twice
}

// --- timeout actions -----------------------------------------------------------------------------

std::optional<Aborted> Coordinator::tick(Instant now, Effects& out) {
  while (const auto sequence = resender_.next_due(now)) {
    Entry* const entry = find({self_, boot_, *sequence});
    if (entry != nullptr && entry->state == State::voting) {
      if (auto aborted = abort_if_late(now, *entry, out)) {
        return aborted;
      }
      // There is still time. The VOTE-REQ or its vote may be lost, so the VOTE-REQ is sent again.
      repeat_prepare(now, *entry);
    } else if (entry != nullptr && entry->state == State::announcing) {
      // Acknowledgements are missing. The decision is final, so the coordinator can only repeat it.
      resender_.repeat_decision(now, {entry->id(), entry->commit}, entry->acks, entry->attempts);
    }
  }
  // The decisions that recovery found in the DT log are repeated in the same way (rule C9).
  resender_.repeat_recovered(now, recovered_, !presumes_commit());
  return std::nullopt;
}

std::optional<Aborted> Coordinator::abort_if_late(Instant now, Entry& entry, Effects& out) {
  check(entry.state == State::voting);
  check(!entry.votes.has_all(participants()));  // AC4: it gives up only if a vote is missing
  // Rule C7 (7.4, Timeout Actions): if a vote does not come in time, decide Abort. That is safe:
  // the coordinator has not decided, so no participant can have decided Commit.
  if (const std::optional<AbortReason> timeout = overdue_vote(now, entry)) {
    return decide_abort(now, entry, *timeout, out);
  }
  return std::nullopt;
}

}  // namespace kv::two_phase
