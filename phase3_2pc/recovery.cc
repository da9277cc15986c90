// How a site recovers from a crash: see "Recovery" in section 7.4 of the book (Bernstein,
// Hadzilacos and Goodman). The site reads its DT log, oldest record first, and calls recover() for
// each record. A decision's record settles an earlier start-2PC or yes record.
#include "common/core/check.h"
#include "phase3_2pc/coordinator.h"
#include "phase3_2pc/participant.h"

namespace kv::two_phase {

// --- the coordinator -----------------------------------------------------------------------------

// Rule C9: a transaction with a commit record is committed, and any other is aborted. Participants
// may have missed a decision, so the coordinator's tick() sends each one in `recovered_` again.

/// One record lists all transactions of one flush.
void Coordinator::recover(RecordKind kind, ByteView body) {
  check(entries_.empty());  // no transaction begins before the DT log is read
  if (kind == RecordKind::collecting) {
    for (const TxnId& txn : items_of<TxnId>(body)) {
      recover_start(txn);
    }
  } else if (kind == RecordKind::decided) {
    for (const Transaction& transaction : items_of<Transaction>(body)) {
      advance_clock(transaction.age.clock);
      recover_commit(transaction.id);
    }
  } else if (kind == RecordKind::ended) {
    for (const TxnId& txn : items_of<TxnId>(body)) {
      recovered_.erase(txn);  // all participants had acknowledged the decision
    }
  } else if (kind == RecordKind::booted) {
    const auto booted = wire::decode<Booted>(body);
    check(booted.has_value());
    boot_ = std::max(boot_, booted->boot);
  } else if (kind == RecordKind::configured) {
    recovered_.clear();  // see forget_all()
  }
}

/// A start-2PC record: this site was the coordinator. It decides Abort, unless a commit record
/// follows. That is safe, because it can't have sent COMMIT without that record (rule C5).
void Coordinator::recover_start(const TxnId& txn) {
  recovered_.try_emplace(txn);
}

/// A commit record: the coordinator had decided Commit before the crash, and can't reverse that
/// (AC2). It does not know which participants have received the decision.
void Coordinator::recover_commit(const TxnId& txn) {
  report_commit(txn);
  repeat_commit_unless_presumed(txn);
}

// --- the participant -----------------------------------------------------------------------------

// Rule P8: a participant recovers independently, unless it has a yes record without a decision. A
// transaction without any record is aborted: the participant can't have voted Yes (rule P2).

/// One record lists all transactions of one flush.
void Participant::recover(RecordKind kind, ByteView body) {
  if (kind == RecordKind::prepared) {
    for (Transaction& transaction : items_of<Transaction>(body)) {
      recover_yes(std::move(transaction));
    }
  } else if (kind == RecordKind::committed || kind == RecordKind::aborted ||
             kind == RecordKind::refused) {
    for (const TxnId& txn : items_of<TxnId>(body)) {
      recover_decision(txn, kind == RecordKind::committed);
    }
  } else if (kind == RecordKind::decided) {
    // This site's own coordinator committed these, so the site applies their changes again.
    for (const Transaction& transaction : items_of<Transaction>(body)) {
      witness_.committed(transaction.id);  // the coordinator may not know it yet
      state_->apply(transaction);
      witness_.touched(self_, transaction);
    }
  } else {
    recover_members(kind, body);
  }
}

/// A yes record: the participant is uncertain, unless a commit or abort record follows. The
/// transaction may still commit, so it locks its keys again before any other one can.
void Participant::recover_yes(Transaction&& transaction) {
  become_uncertain(lock_recovered(std::move(transaction)));
}

/// A commit or abort record: the participant had reached its decision before the crash.
void Participant::recover_decision(const TxnId& txn, bool commit) {
  // An uncertain participant may still ask for this decision (rule P7).
  coordinators_.remember_decision(txn, commit);
  witness_.decided(self_, txn, commit);  // lets the simulator check AC1 and AC2
  const Held* const held = find(txn);
  // The site is not uncertain about this transaction.
  if (held == nullptr) {
    return;
  }
  check(held->is_uncertain());  // recovery holds only transactions with a yes record
  if (commit) {
    state_->apply(held->transaction);
  }
  unlock_recovered(txn);
  check(!holds(txn));  // start() will not ask about it
}

/// The DT log is read. Each transaction that remains has a yes record and no decision: the site
/// crashed in its uncertainty period. It runs the termination protocol, as after a timeout.
void Participant::start(Instant now) {
  for (const TxnId& txn : all_held()) {
    Held& held = *find(txn);
    check(held.is_uncertain());
    check(held.claim.holds);  // it has its locks before any new transaction arrives
    time_out_recovered(now, held);
  }
}

}  // namespace kv::two_phase
