// The learner's rules from Paxos Made Simple: which value is chosen (2.3), and applying the values
// in the order of their slots (section 3).
#include "phase4_paxos/learner.h"

#include <algorithm>

#include "common/core/varint.h"
#include "common/kv/groups/command_group.h"
#include "common/wire/logfmt.h"
#include "phase4_paxos/replica/command_batch.h"
#include "phase4_paxos/replica/operation_notes.h"

namespace kv::paxos {

// --- what is chosen ------------------------------------------------------------------------------

/// The acceptor beside this learner has recorded the value.
void Learner::on_accept(Instant now, const Accept& accept, const Value& value, RoleOutput& output) {
  if (accept.slot <= applied() + options_.slots_ahead_max) {
    place(accept.slot, accept.ballot, value);
  }
  on_chosen(accept.ballot, accept.chosen);
  apply_chosen(&output);

  client_.on_value(value->size());
  client_.on_leader(node_of(accept.ballot));
  client_.schedule(now, applied());
}

void Learner::on_heartbeat(Instant now, const Heartbeat& heartbeat, RoleOutput& output) {
  on_chosen(heartbeat.ballot, heartbeat.chosen);
  apply_chosen(&output);

  divergence_.compare(heartbeat.at, heartbeat.checksum, log_, output);
  client_.on_leader(node_of(heartbeat.ballot));
  client_.schedule(now, applied());
}

/// A slot keeps the value with the greatest ballot, until one is chosen.
void Learner::place(Slot slot, const Ballot& ballot, const Value& value) {
  SlotLog::Entry* const entry = log_.open(slot);
  if (entry == nullptr || entry->chosen || (entry->value && entry->ballot >= ballot)) {
    return;
  }
  entry->ballot = ballot;
  entry->value = value;
  entry->chosen = slot <= chosen_.slot && ballot == chosen_.ballot;
}

/// 2.3: acceptors answer one distinguished learner, which tells the others. Here it is the leader
/// of `ballot`, and says that all slots up to `chosen` are chosen.
void Learner::on_chosen(const Ballot& ballot, Slot chosen) {
  if (ballot < chosen_.ballot || (ballot == chosen_.ballot && chosen <= chosen_.slot)) {
    return;
  }
  const Slot known = ballot == chosen_.ballot ? std::max(chosen_.slot, applied()) : applied();
  if (ballot != chosen_.ballot) {
    reports_.on_new_leader(chosen_.slot);
  }
  chosen_ = {ballot, chosen};
  client_.on_chosen(chosen);
  for (Slot slot = known + 1; slot <= chosen && slot < log_.end(); slot = slot + 1) {
    SlotLog::Entry& entry = log_[slot];
    // 2.3: the chosen value is the one that this leader proposed. A value of another ballot may
    // have lost, even if that ballot is greater.
    if (entry.value && entry.ballot == ballot) {
      entry.chosen = true;
    }
  }
}

/// 2.3: messages get lost, so a learner may have to ask what was chosen. Another learner answered.
void Learner::place_chosen(const Learned& learned) {
  for (std::size_t i = 0; i < learned.values.size(); ++i) {
    if (SlotLog::Entry* const entry = log_.open(learned.first + i)) {
      entry->value = std::make_shared<const Bytes>(learned.values[i]);
      entry->chosen = entry->learned = true;
    }
  }
}

// --- applying ------------------------------------------------------------------------------------

void Learner::apply_chosen(RoleOutput* output) {
  if (is_restoring_ || diverged()) {
    return;
  }
  // Section 3: all state machines execute the same commands in the same order. So a chosen value
  // waits until all slots before it are applied.
  while (!diverged() && applied() + 1 < log_.end() && log_[applied() + 1].chosen) {
    const Slot slot = applied() + 1;
    apply(slot, *log_[slot].value, output);
    log_.mark_applied(checksum());
    state_.configurations.forget(slot);
    client_.on_applied();
  }
  drop_old();
  if (output != nullptr) {
    divergence_.compare_deferred(log_, *output);
  }
}

void Learner::apply(Slot slot, const Bytes& value, RoleOutput* output) {
  // Section 3: a no-op leaves the state unchanged.
  if (value == no_op) {
    return;
  }
  ByteView rest = value;
  const auto time = read_time(rest);
  if (!time) {
    return;  // not our format; every learner skips it
  }
  entry_.time = *time;
  while (const auto batch = read_string(rest)) {
    if (const auto change = unpack_change(*batch)) {
      reconfigure(slot, *change, output);
    } else {
      apply_batch(slot, *batch, output);
    }
  }
}

void Learner::apply_batch(Slot slot, ByteView batch, RoleOutput* output) {
  ByteView commands = batch;
  const auto id = read_batch_id(commands);
  if (!id) {
    return;
  }
  Replied* const replied = reports_.replies_for(*id, batch);
  if (!state_.batches.take(*id)) {
    return;  // an earlier slot had it too
  }
  const bool notes = output != nullptr && output->notes(Level::debug);
  while (read_command(commands, entry_.command)) {
    state_.machine->apply(entry_, reply_, replied != nullptr || notes ? SIZE_MAX : 0);
    if (notes) {
      note_applied(entry_.command, reply_, slot, *output);
    }
    if (replied != nullptr) {
      replied->replies.push_back(reply_);
    }
  }
  free_if_long(reply_);
}

/// Section 3, the end: the state after this slot determines the voters of the slot that is
/// window_slots later.
void Learner::reconfigure(Slot slot, const Reconfigure& change, RoleOutput* output) {
  const bool made = state_.configurations.apply(slot, change, options_.window_slots);
  divergence_.meet(configurations());
  if (output != nullptr && made) {
    output->note(Level::info, wire::LogFields{}
                                  .add("role", "learner")
                                  .add("event", "members")
                                  .add("slot", slot.value)
                                  .add("from_slot", configurations().latest().from.value)
                                  .add("members", configurations().latest().text())
                                  .text());
  }
}

}  // namespace kv::paxos
