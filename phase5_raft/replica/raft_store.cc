#include "phase5_raft/replica/raft_store.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/kv/command_group.h"
#include "common/replica/links/link_monitor.h"
#include "common/replica/members/contradiction.h"
#include "common/replica/members/handshake.h"
#include "common/wire/hop_fields.h"
#include "common/wire/logfmt.h"
#include "common/wire/text/line.h"
#include "phase5_raft/requests/log_command.h"

namespace kv::raft {
namespace {

using wire::LogFields;

// The chunks of a snapshot: the head (Raft's state), the known disks, entries that are not applied,
// and the state machine's chunks. The first byte is the type.
constexpr char head_tag = 'H';
constexpr char disk_tag = 'D';
constexpr char entries_tag = 'E';
constexpr char machine_tag = 'M';

// The state machine has two snapshots, so the host and a slow peer never wait for each other.
constexpr std::size_t local_snapshot = 0;
constexpr std::size_t sent_snapshot = 1;

constexpr std::size_t samples_max = 64;

DiskIdentity::Options identity_options(const RaftReplicaOptions& options) {
  DiskIdentity::Options disks = options.disks;
  disks.feature_level_max = options.feature_level_max;
  return disks;
}

}  // namespace

RaftStore::RaftStore(NodeId self, const std::vector<NodeId>& members,
                     const RaftReplicaOptions& options)
    : self_(self),
      options_(options),
      raft_(self, voters_only(members), options, this),
      identity_(self, voters_only(members).voters, identity_options(options)),
      disk_ids_(options.seed),
      machine_(std::make_unique<StateMachine>(options.sessions)) {
  boot_ = disk_ids_.fork().next();
}

// --- the start -----------------------------------------------------------------------------------

void RaftStore::restore(ByteView chunk) {
  if (diverged_) {
    return;
  }
  identity_.set_has_data();
  check(!chunk.empty());
  const char tag = chunk.front();
  chunk.remove_prefix(1);
  if (tag == head_tag) {
    const auto saved = wire::decode<Raft::Saved>(chunk);
    check(saved.has_value());  // the host has verified the bytes
    raft_.restore(*saved);
    applied_ = saved->applied;
    halts_at(saved->membership);
  } else if (tag == disk_tag) {
    const auto disk_record = wire::decode<DiskRecord>(chunk);
    check(disk_record.has_value());
    identity_.recover(disk_record->disk);
  } else if (tag == entries_tag) {
    raft_.restore_entries(chunk);
  } else {
    check(tag == machine_tag);
    check(machine_->restore(chunk) != StateMachine::Restored::damaged);
  }
}

void RaftStore::recover(ByteView record) {
  if (diverged_) {
    return;
  }
  identity_.set_has_data();
  const std::optional<Record> decoded = decode_record(record);
  check(decoded.has_value());
  if (const auto* const disk_record = std::get_if<DiskRecord>(&*decoded)) {
    return identity_.recover(disk_record->disk);
  }
  std::visit(
      [this](const auto& each) {
        if constexpr (requires { raft_.recover(each); }) {
          raft_.recover(each);
        }
      },
      *decoded);
  if (halts_at(raft_.committed_membership().second)) {
    return;
  }
  Effects none;
  apply_committed(none);
  check(none.empty());
  raft_.trim_log(log_bytes_worth_keeping(), options_.transfer_log_bytes_max);
}

void RaftStore::start(Instant now, Effects& out) {
  if (diverged_ || halts_at(raft_.membership())) {
    return;  // the last entries may be committed by now
  }
  now_ = now;
  seen_truncations_ = raft_.log().truncations();
  seen_term_ = raft_.term();
  // --seed may be the same as before.
  boot_ ^= static_cast<std::uint64_t>(now.time_since_epoch().count());
  digests_.add({applied_.value, machine_->checksum()});
  reads_.start(boot_);
  forwarded_.start(boot_);
  start_disk(now, out);
}

bool RaftStore::begin_snapshot() {
  const RaftLog& log = raft_.log();
  if (diverged_) {
    return false;
  }
  if (raft_.receiving_snapshot(now_)) {
    raft_.defer_incoming_snapshots();
    return false;
  }
  // Do this even if no snapshot begins: the leader's snapshot may have to replace a tail that is
  // too long.
  raft_.drop_incoming_snapshot();
  if (snapshot_open_ || log.bytes_behind(applied_) > options_.snapshot_tail_bytes_max) {
    return false;
  }
  snapshot_open_ = true;
  machine_->begin_snapshot(local_snapshot);
  Bytes head(1, head_tag);
  wire::encode_to(raft_.saved(), head);
  snapshot_front_.push_back(std::move(head));
  for (const DiskNote& each : identity_.notes()) {
    Bytes disk_record(1, disk_tag);
    wire::encode_to(DiskRecord{each}, disk_record);
    snapshot_front_.push_back(std::move(disk_record));
  }
  for (Index next = applied_ + 1; next <= log.last();) {
    Bytes chunk(1, entries_tag);
    next = log.copy_to(chunk, next, snapshot_chunk_bytes_max) + 1;
    snapshot_front_.push_back(std::move(chunk));
  }
  return true;
}

Bytes RaftStore::next_snapshot_piece() {
  check(snapshot_open_);
  if (!snapshot_front_.empty()) {
    Bytes chunk = std::move(snapshot_front_.front());
    snapshot_front_.pop_front();
    return chunk;
  }
  Bytes chunk = (replaced_ ? replaced_ : machine_)->next_snapshot_piece(local_snapshot);
  if (chunk.empty()) {
    snapshot_open_ = false;
    replaced_.reset();
    return chunk;
  }
  chunk.insert(chunk.begin(), machine_tag);
  return chunk;
}

Footprint RaftStore::footprint() const {
  return {.state_bytes = machine_->snapshot_bytes(),
          .unapplied_bytes = raft_.log().bytes_behind(applied_),
          .waiting_bytes = forwarded_.bytes(),
          .work = machine_->work(),
          .time_ms = machine_->store().time_ms()};
}

/// It repeats the term and the vote. A halted node may not have read the latest ones.
Bytes RaftStore::neutral_record() const {
  return diverged_ ? Bytes{} : encode_record(raft_.saved().hard);
}

// --- backups -------------------------------------------------------------------------------------

/// The snapshot covers entry 1, so a follower that begins empty gets the snapshot and not only the
/// log.
void RaftStore::write_first_snapshot(const RestoredState& state, const OnChunk& on_chunk) {
  Raft::Saved saved{.hard = {.term = Term{1}, .voted_for = {}},
                    .applied = Index{1},
                    .applied_term = Term{1},
                    .membership = voters_only(state.founders)};
  saved.membership.feature_level = state.feature_level;
  on_chunk(head_tag + wire::encode(saved));
  StateMachine::write_first_snapshot(
      state, [&](ByteView chunk) { on_chunk(Bytes(1, machine_tag).append(chunk)); });
}

/// These entries would be committed if this replica were elected.
std::size_t RaftStore::apply_undecided() {
  const Index before = applied_;
  if (!diverged_ && !halts_at(raft_.membership())) {
    for (Effects none; applied_ < raft_.log().last();) {
      ++applied_;
      apply_one(raft_.log().at(applied_), none);
    }
  }
  return static_cast<std::size_t>(applied_ - before);
}

// --- snapshots for peers -------------------------------------------------------------------------

void RaftStore::begin_sending() {
  machine_->begin_snapshot(sent_snapshot);
}

Bytes RaftStore::next_chunk() {
  return machine_->next_snapshot_piece(sent_snapshot);
}

void RaftStore::end_sending() {
  machine_->end_snapshot(sent_snapshot);
}

StateSnapshots::Taken RaftStore::take_chunk(ByteView chunk, bool first) {
  if (first) {
    incoming_ = std::make_unique<StateMachine>(options_.sessions);
  }
  check(incoming_ != nullptr);
  switch (incoming_->restore(chunk)) {
    case StateMachine::Restored::more:
      return Taken::more;
    case StateMachine::Restored::done:
      return Taken::complete;
    case StateMachine::Restored::damaged:
      break;
  }
  incoming_.reset();
  return Taken::damaged;
}

void RaftStore::install(Index last) {
  check(incoming_ != nullptr && !raft_.sending_snapshot() && last > applied_);
  if (snapshot_open_ && !replaced_) {
    replaced_ = std::move(machine_);
  }
  machine_ = std::move(incoming_);
  applied_ = last;
  // A request that waits for an entry up to here would wait forever, truncated or not.
  installed_ = true;
  digests_ = {};
  digests_.add({applied_.value, machine_->checksum()});
  samples_.clear();
  leader_sample_.reset();
}

// --- steps ---------------------------------------------------------------------------------------

void RaftStore::receive(Instant now, NodeId from, ByteView message, Effects& out) {
  now_ = now;
  if (diverged_) {
    return;
  }
  if (const auto handshake = wire::handshake_in(message)) {
    on_handshake(now, from, *handshake, out);
    return after_step(now, out);
  }
  if (!takes_part()) {
    return;  // This disk may have forgotten its promises.
  }
  if (const auto signal = wire::link_signal_in(message)) {
    wire::answer_link_signal(from, *signal, out.sends);
    forwarded_.on(now, from, *signal);
    raft_.on(now, from, *signal, out);
    return after_step(now, out);
  }
  const std::optional<Message> decoded = decode_message(message);
  if (!decoded) {
    out.notes.push_back(
        {Level::error, LogFields{}.add(wire::Event::malformed).add("from", from.value).text()});
    return;
  }
  if (std::holds_alternative<RequestVote>(*decoded) && raft_.leads() &&
      !raft_.membership().includes(from)) {
    return identity_.send_handshake_to(from, out);  // The sender has missed its own removal.
  }
  std::visit(
      [&](const auto& each) {
        if constexpr (requires { raft_.on(now, from, each, out); }) {
          raft_.on(now, from, each, out);
        } else {
          on(now, from, each, out);
        }
      },
      *decoded);
  if (raft_.is_contradicted()) {
    diverged_ = true;
    ++members_version_;
    return;
  }
  if (raft_.lost_entries()) {
    check_disk_identity(now, out);
  }
  if (const auto* append = std::get_if<AppendEntries>(&*decoded);
      append != nullptr && append->term == raft_.term() && append->sampled > Index{}) {
    compare({append->sampled, append->checksum}, out);
  }
  after_step(now, out);
}

void RaftStore::request(Instant now, RequestId id, const Command& command, Effects& out) {
  now_ = now;
  if (diverged_) {
    return refuse_as_diverged(id, out);
  }
  if (identity_.state() == DiskMemberState::waiting) {
    return answer(id, Status::unavailable, "this replica's disk is no member's: see its log", out);
  }
  if (command.verb == Verb::ping) {
    return machine_->read(command, out.answers.emplace_back(Answer{id, {}}).reply);
  }
  if (const char* why = is_group(command.verb) ? nullptr : refusal_of(command)) {
    return answer(id, Status::bad_request, why, out);
  }
  if (const char* why = overload_reason()) {
    return answer(id, Status::unavailable, why, out);
  }
  if (!changes_something(command.verb)) {
    reads_.ask(id, command, now + options_.request_timeout);
  } else if (raft_.may_propose() && !forwarded_.would_overtake(command)) {
    payload_.clear();
    append_stamp(payload_, stamper_.stamp(now, machine_->time()));
    append_command(payload_, command);
    propose(now, command,
            {Index{}, raft_.term(), now + options_.request_timeout, NodeId{}, id.value}, out);
  } else {
    forwarded_.hold(id, command, now + options_.request_timeout);
  }
  want_flush(now);
}

void RaftStore::tick(Instant now, Effects& out) {
  now_ = now;
  if (diverged_) {
    return;
  }
  tick_disk(now, out);
  if (now >= sweep_at_) {
    sweep(now, out);
  }
  if (flush_) {
    flush_ = false;
    flush_forwarded(now, out);
  }
  reads_.tick(now, out);
  if (takes_part()) {
    raft_.tick(now, out);
  }
  after_step(now, out);
  flush_replies(out);
}

Instant RaftStore::wake_at() const {
  if (diverged_) {
    return never;
  }
  return flush_ || !replies_.empty()
             ? now_
             : std::min({takes_part() ? raft_.wake_at() : never, sweep_at_, identity_.wake_at(),
                         reads_.wake_at(now_), changes_.wake_at()});
}

void RaftStore::want_flush(Instant now) {
  flush_ = true;
  reads_.want_flush();
  if (sweep_at_ == never) {
    sweep_at_ = now + options_.ask_again_after;
  }
}

/// Handles what a step of Raft may have changed: the leader, the log, what is committed, and what
/// is confirmed.
void RaftStore::after_step(Instant now, Effects& out) {
  if (halts_at(raft_.membership())) {
    return;
  }
  const std::size_t forwarded_before = forwarded_.open();
  if (std::exchange(installed_, false)) {
    fail_unseen_writes(out);
  }
  if (raft_.log().truncations() != seen_truncations_) {
    seen_truncations_ = raft_.log().truncations();
    collect_truncated();
  }
  if (applied_ < raft_.commit()) {
    identity_.on_write(now);
  }
  apply_committed(out);
  if (diverged_) {
    return;
  }
  forwarded_.on_applied_up_to(applied_, out);
  if (forwarded_.open() < forwarded_before) {
    want_flush_of_forwarded(now);  // Later writes may have waited for the answered ones.
  }
  machine_->take_changes(out.changes);
  if (raft_.term() != seen_term_ || raft_.leader() != seen_leader_) {
    seen_term_ = raft_.term();
    seen_leader_ = raft_.leader();
    on_new_leader(now);
  }
  reads_.after_step(now, *machine_, applied_, out);
  reads_.pace(now);
  update_members(now, out);
}

void RaftStore::on_new_leader(Instant now) {
  if (raft_.leads()) {
    led_term_ = raft_.term();
    seen_boots_.clear();
  }
  proposed_.clear();
  reads_.on_new_leader();
  forwarded_.on_new_leader();
  if (anything_waits()) {
    want_flush(now);
  }
}

// --- time ----------------------------------------------------------------------------------------

bool RaftStore::anything_waits() const {
  return !waiting_.empty() || !truncated_.empty() || !forwarded_.empty() || reads_.waiting() > 0;
}

/// Repeats lost queries and ends late requests. It runs a few times a second while a request waits.
void RaftStore::sweep(Instant now, Effects& out) {
  expire_writes(now, out);
  if (reads_.sweep(now, out)) {
    want_flush(now);
  }
  sweep_at_ = anything_waits() ? now + options_.ask_again_after / 2 : never;
}

void RaftStore::answer(RequestId id, Status status, const char* why, Effects& out) {
  out.answers.push_back({id, {.status = status, .why = why}});
}

void RaftStore::refuse_as_diverged(RequestId id, Effects& out) {
  const std::string why = identity_.has_too_new_data()
                              ? why_too_old(identity_.feature_level(), options_.feature_level_max)
                          : raft_.is_contradicted()
                              ? std::string{why_contradicted}
                              : "this replica's state differs from the others'";
  answer(id, Status::unavailable, why.c_str(), out);
}

void RaftStore::change_members(Instant now, RequestId id, const MemberChange& change,
                               Effects& out) {
  now_ = now;
  if (diverged_) {
    return refuse_as_diverged(id, out);
  }
  changes_.ask(now, id, change, out);
}

// --- divergence ----------------------------------------------------------------------------------

void RaftStore::on_verdict(DataVerdict verdict) {
  verdict_ = verdict;
  diverged_ = diverged_ || verdict == DataVerdict::damaged;
  raft_.withhold_snapshots(!may_give_snapshots(verdict));
}

void RaftStore::sample() {
  digests_.add({applied_.value, machine_->checksum()});
  if (applied_.value % options_.sample_every == 0) {
    samples_.push_back({applied_, machine_->checksum()});
    if (samples_.size() > samples_max) {
      samples_.pop_front();
    }
    raft_.sample(applied_, machine_->checksum());
  }
}

/// Compares the leader's checksum after that entry with ours. The logs are equal, so the states
/// must be too. From feature level 3 on, the host asks the majority instead.
void RaftStore::compare(const Sample& said, Effects& out) {
  if (verdict_ || said.index == compared_) {
    return;
  }
  if (said.index > applied_) {
    leader_sample_ = said;
    return;
  }
  leader_sample_.reset();
  compared_ = said.index;
  const auto ours = std::ranges::find(samples_, said.index, &Sample::index);
  if (ours == samples_.end() || ours->checksum == said.checksum) {
    return;
  }
  // We can't tell which of the two is right, so this replica stops serving.
  diverged_ = true;
  out.notes.push_back({Level::error, LogFields{}
                                         .add(wire::Event::divergence)
                                         .add("index", said.index.value)
                                         .add("checksum", ours->checksum)
                                         .add("leaders", said.checksum)
                                         .add("leader", raft_.leader().value)
                                         .text()});
}

/// Logs a line for each command of the entry.
void RaftStore::log_op(wire::Event event, Index index, const Command& command, Effects& out) const {
  const bool is_applied = index == applied_;
  std::size_t number = 0;
  for_each_command(command, [&](const Command& each) {
    LogFields fields;
    wire::add_operation(fields.add(event), each);
    fields.add("index", index.value).add("term", raft_.term().value);
    const bool has_id = !each.origin.client.empty();
    if (is_applied || !has_id) {
      fields.add("verb", name_of(each.verb));
    }
    if (is_applied && has_id) {  // add_operation() has named the key of a command without an ID
      fields.add("key", each.key);
    }
    if (const char* const why = is_applied ? machine_->why_skipped(number++) : nullptr) {
      fields.add("skipped", why);
    } else if (!is_applied && is_group(command.verb)) {
      fields.add("commands", commands_in(command));
    }
    out.notes.push_back({Level::debug, std::move(fields).text()});
  });
}

void RaftStore::check_invariants() const {
  raft_.check_invariants();
  check(applied_ <= raft_.commit());
  check(diverged_ || applied_ == raft_.commit());
  check(std::ranges::is_sorted(waiting_, {}, &Waiting::index));
  check(waiting_.empty() || waiting_.back().index <= raft_.log().last());
}

}  // namespace kv::raft
