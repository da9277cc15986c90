// The transactions that a participant holds, and their locks.
#include <algorithm>

#include "common/core/check.h"
#include "common/core/transformed.h"
#include "phase3_2pc/participant.h"

namespace kv::two_phase {

Participant::Participant(NodeId self, const TwoPhaseOptions& options, Forwards& forwards,
                         Outbox& outbox)
    : self_(self),
      options_(options),
      forwards_(forwards),
      outbox_(outbox),
      witness_(options.witness),
      state_(std::make_unique<CommittedState>(options.outcomes, options.hash_seed)),
      locks_(options.conflict, options.open_bytes_max),
      own_(self, locks_, witness_),
      reads_(options) {}

// --- transactions of other coordinators ----------------------------------------------------------

void Participant::become_uncertain(Held& held) {
  held.claim.prepared = true;
  ++prepared_;
  state_->observe(held.transaction);
}

void Participant::release_locks(Instant now, const TxnId& txn, Effects& out) {
  const auto found = held_.find(txn);
  check(found != held_.end());
  const std::unique_ptr<Held> held = std::move(found->second);
  held_.erase(found);
  if (held->is_uncertain()) {
    --prepared_;
    in_doubt_ -= held->has_silent_coordinator() ? 1 : 0;
    for (const std::string& key : held->claim.keys) {
      reads_.serve_key(key, *state_, out);
    }
    if (held->claim.is_wide()) {
      reads_.serve_all_keys(*state_, out);
    }
    reads_.serve_scans(held->number, *state_, out);
  }
  LockChanges changes;
  locks_.release(held->claim, changes);
  witness_.touched(self_, held->claim.keys);
  apply_lock_changes(now, changes, out);
}

void Participant::catch_up(Instant now, Effects& out) {
  apply_lock_changes(now, deferred_changes_, out);
}

// --- this node's coordinator ---------------------------------------------------------------------

LockTable::Verdict Participant::claim(Instant now, Ticket ticket, Age age, const Command& command,
                                      Effects& out) {
  LockChanges changes;
  const LockTable::Verdict verdict = own_.take(ticket, age, command, changes);
  apply_lock_changes(now, changes, out);
  return verdict;
}

void Participant::release(Instant now, Ticket ticket, Effects& out) {
  LockChanges changes;
  own_.release(ticket, changes);
  apply_lock_changes(now, changes, out);
}

void Participant::apply_own(Ticket ticket, const Transaction& transaction) {
  own_.on_decided(ticket, transaction.id);
  state_->apply(transaction);
  witness_.touched(self_, transaction);
}

// --- during recovery, when no claim and no read waits --------------------------------------------

Participant::Held& Participant::lock_recovered(Transaction&& transaction) {
  const TxnId txn = transaction.id;
  coordinators_.observe(txn);
  auto held = std::make_unique<Held>(std::move(transaction));
  LockChanges changes;
  // A promised transaction had its locks, so it gets them again.
  check(locks_.take(held->claim, changes) == LockTable::Verdict::granted);
  witness_.touched(self_, held->claim.keys);
  const auto [entry, is_new] = held_.emplace(txn, std::move(held));
  check(is_new);
  return *entry->second;
}

void Participant::unlock_recovered(const TxnId& txn) {
  const std::unique_ptr<Held> held = std::move(held_.at(txn));
  held_.erase(txn);
  --prepared_;
  LockChanges changes;
  locks_.release(held->claim, changes);
  witness_.touched(self_, held->claim.keys);
}

// --- look-ups ------------------------------------------------------------------------------------

Participant::Held* Participant::find(const TxnId& txn) {
  const auto found = held_.find(txn);
  return found == held_.end() ? nullptr : found->second.get();
}

/// Sorted, because the order of the table differs between platforms, and a simulated run must not.
std::vector<TxnId> Participant::all_held() const {
  auto all = transformed(held_, [](const auto& entry) { return entry.first; });
  std::ranges::sort(all);
  return all;
}

std::vector<TxnId> Participant::held_of(const std::vector<NodeId>& coordinators) const {
  std::vector<TxnId> held = all_held();
  std::erase_if(held, [&](const TxnId& txn) {
    return !std::ranges::contains(coordinators, txn.coordinator);
  });
  return held;
}

void Participant::check_invariants() const {
  locks_.check_invariants();
  std::size_t prepared = 0;
  for (const auto& [txn, held] : held_) {
    prepared += held->is_uncertain() ? 1 : 0;
    check(held->claim.holds || !held->is_uncertain());
    check(!coordinators_.tombstone_of(txn));
  }
  check(prepared == prepared_);
}

}  // namespace kv::two_phase
