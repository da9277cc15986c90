// The learner of Paxos Made Simple: it finds out which values are chosen (2.3), and executes them
// in the order of their slots (section 3). The paper's proposal number is a ballot here, and its
// instance is a slot.
//
// Calls marked "extension" leave the paper. You can skip them on a first reading.
#include "phase4_paxos/learner.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/core/varint.h"
#include "phase4_paxos/requests/command_batch.h"

namespace kv::paxos {

// --- what is chosen (2.3) ------------------------------------------------------------------------

/// The acceptor beside this learner has accepted a proposal. The same message says which earlier
/// slots are chosen.
void Learner::on_accept(Instant now, const Accept& accept, const Value& value, RoleOutput& output) {
  divergence_.compare(accept, *value, log_, output);  // extension
  if (admit_accept(accept, *value)) {                 // extension
    store(accept.slot, accept.ballot, value);
  }
  on_chosen(accept.ballot, accept.chosen);
  apply_chosen(&output);
  // 2.3: a learner can miss a chosen value. The paper runs a new proposal to learn it. We ask
  // another learner.
  schedule_catch_up(now, accept.ballot);
}

/// The leader says which slots are chosen, without a new proposal.
void Learner::on_heartbeat(Instant now, const Heartbeat& heartbeat, RoleOutput& output) {
  on_chosen(heartbeat.ballot, heartbeat.chosen);
  apply_chosen(&output);
  divergence_.compare(heartbeat.at, heartbeat.checksum, log_, output);  // extension
  schedule_catch_up(now, heartbeat.ballot);
}

/// The learner keeps an accepted proposal until it knows whether it is chosen.
void Learner::store(Slot slot, const Ballot& ballot, const Value& value) {
  check(value != nullptr);
  SlotLog::Entry* const entry = log_.open(slot);
  // 2.1: only a single value is chosen. The learner has it, or has already applied it.
  if (entry == nullptr || entry->chosen) {
    return;
  }
  check(slot > applied());  // an applied slot never changes
  // Keep the higher-numbered proposal: by P2a, if the lower one was chosen, both have the same
  // value.
  if (entry->value && entry->ballot >= ballot) {
    return;
  }
  entry->ballot = ballot;
  entry->value = value;
  // 2.1: messages can be delayed, so the leader may have called this proposal chosen already.
  entry->chosen = slot <= chosen_.slot && ballot == chosen_.ballot;
}

/// 2.3: the acceptors respond to one distinguished learner, which informs the others. Here it is
/// the leader of `ballot`, and says that all slots up to `chosen` are chosen.
void Learner::on_chosen(const Ballot& ballot, Slot chosen) {
  // 2.1: messages can be delayed. This one comes from an earlier leader.
  if (ballot < chosen_.ballot) {
    return;
  }
  // 2.1: messages can be duplicated. This leader has said as much before.
  if (ballot == chosen_.ballot && chosen <= chosen_.slot) {
    return;
  }
  hear_chosen(ballot, chosen);  // extension
  const Slot known = ballot == chosen_.ballot ? std::max(chosen_.slot, applied()) : applied();
  chosen_ = {ballot, chosen};
  for (Slot slot = known + 1; slot <= chosen && slot < log_.end(); slot = slot + 1) {
    SlotLog::Entry& entry = log_[slot];
    // 2.2: the chosen value is the one of this ballot's proposal. An accepted proposal of another
    // ballot may have lost. 2.3: a learner that lacks the chosen value must ask for it.
    if (entry.value && entry.ballot == ballot) {
      entry.chosen = true;
    }
  }
}

// --- the state machine (section 3) ---------------------------------------------------------------

/// Applies nothing while the learner reads its snapshot, or after its log has diverged.
void Learner::apply_chosen(RoleOutput* output) {
  if (is_restoring_ || diverged()) {
    return;
  }
  while (!diverged() && apply_next(output)) {
  }
  drop_old();  // extension, as is the rest
  if (output != nullptr) {
    divergence_.compare_deferred(log_, *output);
  }
}

/// Section 3: all servers execute the same commands in the same order. So a chosen value waits for
/// all slots before it: if 136 is still open, 138 cannot be executed.
bool Learner::apply_next(RoleOutput* output) {
  const Slot slot = applied() + 1;
  if (slot >= log_.end() || !log_[slot].chosen) {
    return false;
  }
  check(log_[slot].value != nullptr);  // a slot is marked as chosen only with its value
  // Section 3: a no-op leaves the state unchanged.
  if (const Bytes& value = *log_[slot].value; value != no_op) {
    execute(slot, value, output);
  }
  mark_applied(slot);
  check(applied() == slot);  // no slot is skipped, and none is applied twice
  return true;
}

/// A value has the leader's time, and then batches of clients' commands or a change of members.
/// execute_batch() gives each command to the state machine, and its reply to the local frontend.
void Learner::execute(Slot slot, const Bytes& value, RoleOutput* output) {
  ByteView rest = value;
  const auto time = read_time(rest);
  if (!time) {
    return;  // the value is malformed, and every learner skips it
  }
  entry_.time = *time;
  while (const auto batch = read_string(rest)) {
    if (const auto change = unpack_change(*batch)) {
      reconfigure(slot, *change, output);
    } else {
      execute_batch(slot, *batch, output);
    }
  }
}

/// Section 3, the end: the set of servers is part of the state, and an ordinary command changes it.
/// The state after slot i determines the acceptors of slot i + α. α is `window_slots`.
void Learner::reconfigure(Slot slot, const Reconfigure& change, RoleOutput* output) {
  check(slot == applied() + 1);  // every learner makes the change in the same slot
  const bool took_effect = state_.configurations.apply(slot, change, options_.window_slots);
  after_reconfigure(slot, took_effect, output);  // extension
}

}  // namespace kv::paxos
