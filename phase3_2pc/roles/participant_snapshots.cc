// The participant's part of a snapshot or a backup, and the crash of its role.
#include <algorithm>

#include "phase3_2pc/participant.h"

namespace kv::two_phase {

void Participant::die() {
  reads_.die();
  locks_.clear();
  held_.clear();
  own_.clear();
  deferred_changes_ = {};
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
    if (held->is_uncertain()) {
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
    become_uncertain(lock_recovered(std::move(transaction)));
  }
  return true;
}

/// All promised transactions hold their locks, so their order makes no difference.
std::size_t Participant::commit_promised() {
  const std::vector<TxnId> promised = all_held();
  for (const TxnId& txn : promised) {
    recover_decision(txn, true);
  }
  return promised.size();
}

}  // namespace kv::two_phase
