// How a participant restarts from a snapshot and records, and what it writes to a snapshot.
#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "phase3_2pc/participant.h"

namespace kv::two_phase {

/// Rule P8: after a crash, a promise without a recorded decision is in doubt. It locks its keys
/// again, and start() asks for the decision. A transaction without a promise is forgotten.
void Participant::recover(RecordKind kind, ByteView body) {
  switch (kind) {
    case RecordKind::prepared:
      for (Transaction& transaction : items_of<Transaction>(body)) {
        recover_prepared(std::move(transaction));
      }
      return;
    case RecordKind::committed:
    case RecordKind::aborted:
    case RecordKind::refused:
      for (const TxnId& txn : items_of<TxnId>(body)) {
        recover_decision(txn, kind == RecordKind::committed);
      }
      return;
    case RecordKind::decided:  // by this node's coordinator
      for (const Transaction& transaction : items_of<Transaction>(body)) {
        witness_.committed(transaction.id);  // its coordinator may not know it yet
        state_->apply(transaction);
        witness_.touched(self_, transaction);
      }
      return;
    case RecordKind::configured:
      for (const Configured& configured : items_of<Configured>(body)) {
        recover_left(configured.left);
      }
      return;
    default:
      return;  // for the coordinator or the replica
  }
}

void Participant::recover_prepared(Transaction&& transaction) {
  const TxnId txn = transaction.id;
  coordinators_.see(txn);
  auto held = std::make_unique<Held>(std::move(transaction));
  LockTable::Turned turned;
  // A promised transaction had its locks, so it gets them again.
  check(locks_.take(held->claim, turned) == LockTable::Verdict::granted);
  held->claim.prepared = true;
  ++prepared_;
  state_->see(held->transaction);
  witness_.touched(self_, held->claim.keys);
  check(held_.emplace(txn, std::move(held)).second);
}

void Participant::recover_decision(const TxnId& txn, bool committed) {
  coordinators_.bury(txn, committed);
  witness_.decided(self_, txn, committed);
  const auto found = held_.find(txn);
  if (found == held_.end()) {
    return;
  }
  const std::unique_ptr<Held> held = std::move(found->second);
  held_.erase(found);
  --prepared_;
  LockTable::Turned turned;
  locks_.release(held->claim, turned);
  if (committed) {
    state_->apply(held->transaction);
  }
  witness_.touched(self_, held->claim.keys);
}

void Participant::recover_left(const std::vector<NodeId>& left) {
  for (const TxnId& txn : held_of(left)) {
    recover_decision(txn, true);
  }
  coordinators_.forget(left);
}

void Participant::start(Instant now) {
  for (const auto& [txn, held] : held_) {
    recovered_revision_ = std::max(recovered_revision_, held->transaction.stamped.revision);
    held->since = now;
    held->ask_at = now;
    ask_dues_.push_back({now, txn});
  }
  // The order of the table differs between platforms, and a simulated run must not.
  std::ranges::sort(ask_dues_, {}, &AskDue::txn);
}

/// They hold their locks, so their order makes no difference.
std::size_t Participant::commit_promised() {
  std::vector<TxnId> promised;
  promised.reserve(held_.size());
  for (const auto& [txn, held] : held_) {
    promised.push_back(txn);
  }
  for (const TxnId& txn : promised) {
    recover_decision(txn, true);
  }
  return promised.size();
}

void Participant::die() {
  reads_.die();
  locks_.clear();
  held_.clear();
  own_.clear();
  turned_ = {};
  coordinators_.clear();
  ask_dues_.clear();
  prepared_ = in_doubt_ = 0;
  if (state_->snapshot_open()) {
    // The snapshot must survive the role, because it covers earlier records.
    frozen_state_ = std::move(state_);
  }
  state_ = std::make_unique<CommittedState>(options_.outcomes, options_.hash_seed);
}

bool Participant::next_items(Bytes& out, std::size_t bytes_max) {
  const bool more = (frozen_state_ ? *frozen_state_ : *state_).next_items(out, bytes_max);
  if (!more) {
    frozen_state_.reset();
  }
  return more;
}

void Participant::end_snapshot() {
  frozen_state_.reset();
  state_->end_snapshot();
}

struct Participant::Head {
  std::vector<KnownCoordinators::Saved> known;
  std::vector<Transaction> prepared;
  std::string state;

  static void fields(auto& self, auto& visit) {
    visit("known", self.known);
    visit("prepared", self.prepared);
    visit("state", self.state);
  }
};

void Participant::begin_snapshot(Bytes& head) {
  Head saved;
  saved.known = coordinators_.save();
  for (const auto& [txn, held] : held_) {
    if (held->claim.prepared) {
      saved.prepared.push_back(held->transaction);
    }
  }
  std::ranges::sort(saved.prepared, {}, &Transaction::id);
  frozen_state_.reset();
  state_->begin_snapshot(saved.state);
  wire::encode_to(saved, head);
}

bool Participant::restore_head(ByteView head) {
  die();
  auto saved = wire::decode<Head>(head);
  if (!saved || !state_->restore_rest(saved->state)) {
    return false;
  }
  coordinators_.restore(saved->known);
  for (Transaction& transaction : saved->prepared) {
    recover_prepared(std::move(transaction));
  }
  return true;
}

}  // namespace kv::two_phase
