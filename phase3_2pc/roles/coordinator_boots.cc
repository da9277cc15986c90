// What a coordinator keeps from one boot to the next: its boot number, its clock, the decisions
// that it must repeat, and its part of a snapshot.
#include <algorithm>

#include "phase3_2pc/coordinator.h"

namespace kv::two_phase {

/// Each start has a new boot number, so a vote from before the crash fits no new transaction.
void Coordinator::start(Instant now, std::uint64_t boot_above) {
  boot_ = std::max(boot_, boot_above) + 1;
  boot_durable_ = false;
  outbox_.record_booted(boot_);
  outbox_.send_to_self_when_durable({boot_, 0});
  if (outbox_.peers().empty()) {
    recovered_.clear();  // no member needs to be told
  }
  resender_.start(now);
}

void Coordinator::repeat_commit_unless_presumed(const TxnId& txn) {
  if (presumes_commit()) {
    recovered_.erase(txn);  // its start-2PC record had put it there, as an abort
  } else {
    recovered_.try_emplace(txn);
  }
}

void Coordinator::die() {
  entries_.clear();
  first_sequence_ = 1;
  undecided_ = 0;
  voted_.clear();
  persisting_.clear();
  last_flush_ = 0;
  recovered_.clear();
  resender_.clear();
  boot_ = 0;
  boot_durable_ = false;
}

/// The coordinator's part of a snapshot: what recover() would find in the records so far.
struct Coordinator::Head {
  std::uint64_t boot = 0;
  std::uint64_t clock = 0;
  std::vector<TxnId> unacknowledged;

  static void fields(auto& self, auto& visit) {
    visit("boot", self.boot);
    visit("clock", self.clock);
    visit("telling", self.unacknowledged);
  }
};

void Coordinator::encode_head(Bytes& head) const {
  Head saved{.boot = boot_, .clock = clock_, .unacknowledged = {}};
  for (const auto& [txn, acks] : recovered_) {
    saved.unacknowledged.push_back(txn);
  }
  for (const Entry& entry : entries_) {
    // Presumed abort: keep what was decided until all know it. Presumed commit: keep what was begun
    // until it is decided, or until all know that it was aborted.
    if (entry.state != State::finished && entry.commit != presumes_commit()) {
      saved.unacknowledged.push_back(entry.transaction.id);
    }
  }
  wire::encode_to(saved, head);
}

bool Coordinator::restore_head(ByteView head) {
  const auto saved = wire::decode<Head>(head);
  if (!saved) {
    return false;
  }
  boot_ = saved->boot;
  advance_clock(saved->clock);
  for (const TxnId& txn : saved->unacknowledged) {
    recovered_.try_emplace(txn);
    if (!presumes_commit()) {
      witness_.committed(txn);
    }
  }
  return true;
}

}  // namespace kv::two_phase
