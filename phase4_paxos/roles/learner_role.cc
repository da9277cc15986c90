// Connects the learner's rules (learner.cc) with what the paper leaves out: batches, catching up,
// reads, restarts and snapshots.
#include <algorithm>
#include <memory>
#include <utility>

#include "common/core/check.h"
#include "common/kv/command_group.h"
#include "common/store/table/value_memory.h"
#include "common/wire/log_events.h"
#include "phase4_paxos/learner.h"
#include "phase4_paxos/requests/command_batch.h"
#include "phase4_paxos/requests/operation_notes.h"

namespace kv::paxos {

Learner::Learner(NodeId self, const std::vector<NodeId>& members, const PaxosOptions& options,
                 std::uint64_t seed)
    : self_(self),
      options_(options),
      random_(seed),
      state_{.machine = std::make_unique<StateMachine>(options.sessions)},
      client_(self, members, options),
      server_(self, options),
      divergence_(options.feature_level_max),
      reports_(self),
      reads_(options.turn_work_max) {
  if (std::ranges::contains(members, self)) {
    state_.configurations = Configurations{members};
  }
}

void Learner::receive(Instant now, NodeId from, ByteView message, RoleOutput& output) {
  if (const auto heartbeat = unpack<Heartbeat>(message)) {
    on_heartbeat(now, *heartbeat, output);
  } else if (const auto written = unpack_with_body<Written>(message)) {
    on_accept(now, written->first, std::make_shared<const Bytes>(written->second), output);
  } else if (auto reads = unpack<ReadNow>(message)) {
    on_read_now(now, std::move(*reads), output);
  } else if (const auto learn = unpack<Learn>(message)) {
    on_learn(now, from, *learn, output);
  } else if (const auto learned = unpack<Learned>(message)) {
    on_learned(now, from, *learned, message, output);
  } else if (const auto snapshot_ask = unpack<SnapshotAsk>(message)) {
    on_snapshot_ask(now, from, *snapshot_ask, output);
  } else if (const auto chunk = unpack_with_body<SnapshotChunk>(message)) {
    on_snapshot_chunk(now, chunk->first, chunk->second, message, output);
  } else if (unpack<Ask>(message)) {
    on_ask();
  } else if (const auto asked = unpack<CatchUpTo>(message)) {
    catch_up_to(now, asked->slot);
  } else if (const auto whom = unpack<AnswerFor>(message)) {
    answer_for(whom->boot, whom->first);
  } else if (const auto judged = unpack<Judged>(message)) {
    on_verdict(judged->verdict);
  } else if (const auto signal = wire::link_signal_in(message)) {
    on_link_signal(now, from, *signal, output);
  }
  report(output);
}

void Learner::tick(Instant now, RoleOutput& output) {
  server_.expire(now);
  client_.tick(now, applied(), configurations(), links_, random_, output);
  reads_.tick(now);
  answer_reads(now, output);
}

Instant Learner::wake_at() const {
  return std::min({server_.wake_at(), client_.wake_at(), reads_.wake_at()});
}

void Learner::on_read_now(Instant now, ReadNow reads, RoleOutput& output) {
  if (applied() < reads.slot || diverged()) {
    return;  // the request was for an earlier boot; the frontend will ask this one again
  }
  reads_.add(std::move(reads));
  answer_reads(now, output);
}

void Learner::answer_reads(Instant now, RoleOutput& output) {
  if (!diverged()) {
    reads_.answer(now, *state_.machine, log_.end() > applied() + 1, output);
  }
}

void Learner::on_verdict(DataVerdict verdict) {
  divergence_.on_verdict(verdict);
  if (!divergence_.is_trusted()) {
    server_.drop_snapshot();
  }
}

// --- executing a value ---------------------------------------------------------------------------

// A chosen value has batches of commands (requests/command_batch.h). A batch takes effect once,
// however many slots have it.

void Learner::execute_batch(Slot slot, ByteView batch, RoleOutput* output) {
  ByteView commands = batch;
  const auto id = read_batch_id(commands);
  if (!id) {
    return;
  }
  Replied* const replied = reports_.replies_for(*id, batch);
  if (state_.batches.is_early(*id)) {
    if (replied != nullptr) {
      replied->is_early = true;
    }
    return;  // its frontend sends it again
  }
  if (!state_.batches.take(*id)) {
    return;  // an earlier slot had it too
  }
  const bool notes = output != nullptr && output->logs(Level::debug);
  while (read_command(commands, entry_.command)) {
    state_.machine->apply(entry_, reply_, replied != nullptr || notes ? SIZE_MAX : 0);
    if (output != nullptr && entry_.command.value.size() >= ChangeRecorder::long_value_bytes) {
      state_.machine->take_changes(output->changes());
    }
    if (notes) {
      log_applied(entry_.command, reply_, slot, machine(), *output);
    }
    if (replied != nullptr) {
      replied->replies.push_back(reply_);
    }
  }
  free_if_long(reply_);
}

void Learner::mark_applied(Slot slot) {
  log_.mark_applied(checksum());
  if (has_started_) {
    reports_.on_applied({slot.value, checksum()});
  }
  state_.configurations.forget(slot);
  client_.on_applied();
}

void Learner::after_reconfigure(Slot slot, bool took_effect, RoleOutput* output) {
  divergence_.check_feature_level(configurations());
  if (output != nullptr && took_effect) {
    output->log_event(Level::info, event_of("learner", wire::Event::members)
                                       .add("slot", slot.value)
                                       .add("from_slot", configurations().latest().from.value)
                                       .add("members", configurations().latest().text())
                                       .text());
  }
}

// --- this learner catches up ---------------------------------------------------------------------

/// False if the slot is too far ahead to keep. The learner fetches its value later.
bool Learner::admit_accept(const Accept& accept, const Bytes& value) {
  client_.on_value(value.size());
  reports_.on_value(value.size(), options_.learned_bytes_max);
  return accept.slot <= applied() + options_.slots_ahead_max;
}

/// `chosen_` still has the notice before this one.
void Learner::hear_chosen(const Ballot& ballot, Slot chosen) {
  if (ballot != chosen_.ballot) {
    reports_.on_new_leader(chosen_.slot);
  }
  client_.on_chosen(chosen);
}

void Learner::schedule_catch_up(Instant now, const Ballot& leader) {
  client_.on_leader(node_of(leader));
  client_.schedule(now, applied());
}

void Learner::catch_up_to(Instant now, Slot slot) {
  client_.on_chosen(slot);
  client_.schedule(now, applied());
}

/// The paper runs a new proposal to learn a missed value (2.3). Here another learner has sent it.
void Learner::store_chosen(const Learned& learned) {
  for (std::size_t i = 0; i < learned.values.size(); ++i) {
    if (SlotLog::Entry* const entry = log_.open(learned.first + i)) {
      entry->value = std::make_shared<const Bytes>(learned.values[i]);
      entry->chosen = entry->learned = true;
    }
  }
}

void Learner::on_learned(Instant now, NodeId from, const Learned& learned, ByteView record,
                         RoleOutput& output) {
  divergence_.compare(from, learned, log_, output);
  if (diverged() ||
      !client_.on_learned(now, from, learned, applied(), !own_snapshot_.waits, output)) {
    return;
  }
  output.record(Bytes{record});
  // The answer to a repeated request may bring a few more values. If it caused a request too, each
  // repeat would stay on the link for good.
  const bool awaited = learned.first == applied() + 1;
  store_chosen(learned);
  apply_chosen(&output);
  if (awaited) {
    client_.on_answered(now);
  }
  if (awaited && !diverged() && learned.applied > applied()) {
    client_.ask_for_more(now, from, applied(), output);
  }
  client_.schedule(now, applied());
}

void Learner::on_snapshot_chunk(Instant now, const SnapshotChunk& chunk, ByteView body,
                                ByteView record, RoleOutput& output) {
  // Each transfer stays in the journal until the own snapshot, and the volume has space for one.
  if (own_snapshot_.waits) {
    client_.drop_if_restarted(chunk);
  }
  if (!client_.on_chunk(now, chunk, body, applied(), divergence_, output)) {
    return;
  }
  output.record(Bytes{record});
  reports_.on_chunk();
  if (auto snapshot = client_.take_complete_snapshot()) {
    install(std::move(*snapshot));
    output.log_event(Level::info, event_of("learner", wire::Event::image_taken)
                                      .add("from", chunk.from)
                                      .add("slot", applied().value)
                                      .text());
    apply_chosen(&output);
    // Also tells the sender that the snapshot has arrived, so that it can serve the next learner.
    client_.ask_for_more(now, {chunk.from}, applied(), output);
    client_.schedule(now, applied());
  }
}

void Learner::install(IncomingSnapshot snapshot) {
  if (snapshot.applied <= applied()) {
    return;  // the learner has caught up by values meanwhile
  }
  server_.drop_snapshot();  // that snapshot showed the old state machine
  if (own_snapshot_.is_open && !own_snapshot_.replaced) {
    own_snapshot_.replaced = std::move(state_.machine);  // the own snapshot continues with it
  }
  state_.machine = std::move(snapshot.state.machine);
  state_.batches = std::move(snapshot.state.batches);
  // Every replica knows the founders itself.
  if (!configurations().known() || snapshot.state.configurations.latest().number > 0) {
    state_.configurations = std::move(snapshot.state.configurations);
  }
  log_.skip_to(snapshot.applied);
  reports_.on_reset();
}

// --- other learners catch up ---------------------------------------------------------------------

void Learner::on_learn(Instant now, NodeId from, const Learn& learn, RoleOutput& output) {
  server_.on_position(from, learn.from);
  if (!diverged()) {
    server_.send_values(now, from, learn, log_, links_, output);
  }
}

void Learner::on_snapshot_ask(Instant now, NodeId from, const SnapshotAsk& ask,
                              RoleOutput& output) {
  if (divergence_.is_trusted() && configurations().known()) {
    server_.send_chunks(now, from, ask, applied(), state_, random_, output);
  }
}

void Learner::on_link_signal(Instant now, NodeId from, const wire::LinkSignal& signal,
                             RoleOutput& output) {
  links_.hear(now, from, signal);
  if (signal.shows_transfer()) {
    server_.on_transfer(now, from, links_, output);
  }
}

/// Keeps as many applied values as are useful to others. While another learner is catching up, it
/// keeps more, if it has the memory. Otherwise that one would need snapshot after snapshot.
void Learner::drop_old() {
  const auto beyond = [this](std::size_t bytes, std::uint64_t slots) {
    return log_.applied_bytes() > bytes || applied() - kept_from() >= slots;
  };
  // The acceptor keeps the same values, so both together take as much memory as the store.
  const std::size_t bytes_max = std::min(
      options_.log_bytes_max, std::max(options_.log_bytes_worth, machine().memory_bytes() / 2));
  while (kept_from() <= applied() && beyond(bytes_max, options_.log_slots_max)) {
    if (server_.needs(kept_from()) && !is_memory_tight() &&
        !beyond(options_.read_log_bytes_max, options_.read_log_slots_max)) {
      return;
    }
    log_.drop_oldest();
  }
}

// --- the start -----------------------------------------------------------------------------------

void Learner::recover(const Founded& founded) {
  if (applied().value == 0) {
    state_.configurations = founded.configurations;
  }
}

void Learner::restore(const Head& head, ByteView body) {
  if (read_head_body(body, state_.batches, state_.configurations)) {
    divergence_.check_feature_level(configurations());
  } else {  // written when members could not change; the host has verified the bytes
    check(state_.batches.decode(body));
  }
  log_.skip_to(head.applied);
  is_restoring_ = true;
}

void Learner::restore_machine(ByteView chunk) {
  const StateMachine::Restored restored = state_.machine->restore(chunk);
  check(restored != StateMachine::Restored::damaged);
  is_restoring_ = restored == StateMachine::Restored::more;
}

void Learner::recover(const Accept& accept, const Value& value) {
  store(accept.slot, accept.ballot, value);
  on_chosen(accept.ballot, accept.chosen);
  apply_chosen(nullptr);
}

void Learner::recover(const Learned& learned) {
  if (options_.acceptor != AcceptorMemory::durable &&
      learned.first > applied() + options_.slots_ahead_max) {
    return;  // the slots before it were never recorded
  }
  store_chosen(learned);
  if (!has_started_) {
    apply_chosen(nullptr);
  }
}

void Learner::recover(const Applied& applied) {
  for (Slot slot = log_.applied() + 1; slot <= applied.slot && slot < log_.end(); slot = slot + 1) {
    SlotLog::Entry& entry = log_[slot];
    entry.chosen = entry.chosen || entry.value;
  }
  apply_chosen(nullptr);
}

void Learner::recover(const SnapshotChunk& chunk, ByteView body) {
  client_.recover(chunk, body, applied(), divergence_);
  if (auto snapshot = client_.take_complete_snapshot()) {
    install(std::move(*snapshot));
  }
}

void Learner::start(Instant now) {
  check(!is_restoring_);
  has_started_ = true;
  reports_.on_reset();
  client_.start(now);
}

/// The learner stops at a gap, or at a value of an earlier leader. That slot may hold an
/// acknowledged write, and a later write without it would be no moment of the history.
std::size_t Learner::apply_undecided() {
  const Slot before = applied();
  on_chosen(chosen_.ballot, Slot{log_.end().value - 1});
  apply_chosen(nullptr);
  return static_cast<std::size_t>(applied() - before);
}

// --- this replica's own snapshot -----------------------------------------------------------------

bool Learner::begin_snapshot() {
  own_snapshot_.waits = receives_snapshot();
  if (own_snapshot_.waits) {
    return false;
  }
  own_snapshot_.is_open = true;
  own_snapshot_.replaced.reset();  // that snapshot was given up
  state_.machine->begin_snapshot();
  return true;
}

std::vector<Learned> Learner::learned_ahead() const {
  std::vector<Learned> ahead;
  for (Slot slot = applied() + 1; slot < log_.end(); slot = slot + 1) {
    if (const SlotLog::Entry& entry = log_[slot]; entry.learned) {
      ahead.push_back({.first = slot, .values = {*entry.value}});
    }
  }
  return ahead;
}

Bytes Learner::next_snapshot_piece() {
  StateMachine& source = own_snapshot_.replaced ? *own_snapshot_.replaced : *state_.machine;
  Bytes chunk = source.next_snapshot_piece();
  if (chunk.empty()) {
    own_snapshot_.is_open = false;
    own_snapshot_.replaced.reset();
  }
  return chunk;
}

}  // namespace kv::paxos
