// What the textbook leaves to the site: which messages are late or repeated, whether the
// participant can vote yes, and who is told of a decision.
#include <algorithm>

#include "phase3_2pc/participant.h"
#include "phase3_2pc/replica/notes.h"

namespace kv::two_phase {

// --- votes ---------------------------------------------------------------------------------------

/// True if the Prepare is new, and needs a vote. Otherwise this function answers it, if necessary.
bool Participant::needs_vote(const Transaction& transaction) {
  const TxnId txn = transaction.id;
  // The vote was lost, or the Prepare came twice.
  if (const Held* const held = find(txn)) {
    if (held->is_uncertain()) {
      send_vote(txn, VoteValue::yes);
    }
    return false;
  }
  // The transaction is decided. If it locked its keys again, nothing would ever unlock them.
  if (const auto tombstone = coordinators_.tombstone_of(txn)) {
    if (*tombstone == VoteValue::refused) {
      send_vote(txn, VoteValue::refused);
    }
    return false;
  }
  // No coordinator waits for this vote, or the Prepare is malformed.
  if (coordinators_.is_finished(txn) || transaction.parts.empty()) {
    return false;
  }
  if (members_changing_) {
    send_vote(txn, VoteValue::busy);
  }
  return !members_changing_;
}

/// Requires the transaction's locks. The caller must send the vote that this function returns.
VoteValue Participant::choose_vote(Instant now, Held& held, Effects& out) {
  // Both replicas hold the locks, so their values must be equal, unless the coordinator has aborted
  // by now. Only the coordinator knows whether the difference is real.
  const auto differs = [&](const Part& part) {
    return state_->value_hash(part.key) != part.before;
  };
  if (std::ranges::any_of(held.transaction.parts, differs)) {
    return VoteValue::diverged;
  }
  if (members_changing_) {
    return VoteValue::busy;
  }
  if (!has_disk_space_) {
    return VoteValue::no_room;
  }
  if (is_overtaken(held.transaction)) {
    thaws_at_ = now + thaw_interval;
    return VoteValue::busy;
  }
  if (!forwards_.promise(held.transaction.asker)) {
    return VoteValue::withdrawn;
  }
  held.number = ++last_promised_;
  log_prepared(out, options_.log_level, held.transaction);
  return VoteValue::yes;
}

/// Whether a client may have read an absent key here with a revision that this change would not
/// raise. A crash can lose the commit record of an erasure, so a recovered promise counts like a
/// commit.
bool Participant::is_overtaken(const Transaction& transaction) {
  const auto is_old = [this](const Part& part) {
    return part.revision <= recovered_revision_ && changes_absent_key(part);
  };
  const auto is_recovered = [](const auto& each) {
    return each.second->is_uncertain() && each.second->number == 0;
  };
  if (std::ranges::any_of(transaction.parts, is_old) && std::ranges::any_of(held_, is_recovered)) {
    return true;
  }
  return !state_->freeze_absent_keys(transaction.parts, locks_);
}

// --- decisions -----------------------------------------------------------------------------------

/// An abort may have overtaken its Prepare. So it leaves a tombstone, which refuses that Prepare.
/// A transaction that has committed here has a tombstone, or is before the mark: nothing changes.
void Participant::abort_unless_decided(Instant now, const TxnId& txn, Effects& out) {
  if (holds(txn)) {
    release_locks(now, txn, out);
  }
  if (coordinators_.tombstone_of(txn) || coordinators_.is_before_mark(txn)) {
    return;
  }
  if (presumes_commit()) {
    // The abort is not repeated, and without a record the transaction would count as committed. The
    // record is needed even if the coordinator has restarted, since this replica may not know that
    // after its own restart.
    outbox_.record(RecordKind::aborted, txn);
  } else if (coordinators_.is_finished(txn)) {
    return;
  }
  coordinators_.remember_decision(txn, false);
}

/// The Outbox holds the acknowledgement until the decision's record is on disk.
void Participant::acknowledge(const Decision& decision) {
  // The coordinator's client waits until every replica has this abort on disk: see Denials. That
  // works on a full disk too, because the journal keeps a reserve.
  if (decision.for_certain) {
    outbox_.record(RecordKind::refused, decision.txn);
  }
  if (decision.for_certain || options_.needs_acks(decision.commit)) {
    outbox_.ack(decision.txn.coordinator, decision.txn);
  }
}

std::optional<bool> Participant::known_decision(const TxnId& txn) const {
  if (const auto tombstone = coordinators_.tombstone_of(txn)) {
    return *tombstone == VoteValue::yes;
  }
  // Before the mark, the coordinator has all acknowledgements that it needs. A replica that is
  // still uncertain has given none, so the decision is the presumed one.
  return coordinators_.is_before_mark(txn) ? std::optional{presumes_commit()} : std::nullopt;
}

/// Tells the simulator's witness, the log, and the client if this node has forwarded the update.
void Participant::report_outcome(Instant now, const Held& held, bool commit, Effects& out) {
  witness_.decided(self_, held.transaction.id, commit);
  if (held.transaction.asker.node == self_) {
    forwards_.on_outcome(held.transaction.asker, commit, held.transaction.reply(), out);
  }
  log_outcome(out, options_.log_level, held.transaction, commit, now - held.since);
}

}  // namespace kv::two_phase
