// How a replica and its roles restart from a snapshot and records, and how a snapshot is taken.
#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/core/transformed.h"
#include "phase3_2pc/replica/notes.h"
#include "phase3_2pc/replica/two_phase_replica.h"

namespace kv::two_phase {
namespace {

constexpr std::size_t chunk_body_bytes_max = snapshot_chunk_bytes_max - 16;

}  // namespace

void TwoPhaseReplica::recover(ByteView record) {
  identity_.set_has_data();
  recover_record(record, std::nullopt);
}

void TwoPhaseReplica::recover_record(ByteView record, std::optional<Part> only) {
  if (is_halted()) {
    return;
  }
  check(!record.empty());
  const auto kind = static_cast<RecordKind>(record.front());
  record.remove_prefix(1);
  if (kind == RecordKind::snapshot_chunks) {
    for (const std::string& chunk : items_of<std::string>(record)) {
      if (only != Part::coordinator) {
        restore_received(chunk);
      }
    }
    return;
  }
  if (!only) {
    recover_members(kind, record);
  }
  if (only != Part::participant) {
    coordinator_.recover(kind, record);
  }
  if (only != Part::coordinator) {
    participant_.recover(kind, record);
  }
}

void TwoPhaseReplica::recover_members(RecordKind kind, ByteView record) {
  if (kind == RecordKind::met) {
    for (const KnownDisk& known : items_of<KnownDisk>(record)) {
      recover_disk(known);
    }
  } else if (kind == RecordKind::processes) {
    for (const ProcessOfNode& process : items_of<ProcessOfNode>(record)) {
      if (process.node == self_) {
        processes_.recover_own(process);
      } else {
        processes_.recover(process);
      }
    }
  } else if (kind == RecordKind::promises) {
    changes_.recover(items_of<Promises>(record).back());
  } else if (kind == RecordKind::configured) {
    changes_.recover(items_of<Configured>(record).back());
    identity_.on_feature_level(changes_.now().feature_level);
  }
}

struct TwoPhaseReplica::Head {
  std::string coordinator;
  std::string participant;
  std::vector<KnownDisk> known;
  Configured configured;  // version 0: the founders
  Promises promises;
  std::vector<ProcessOfNode> processes;
  ProcessOfNode own;

  static void fields(auto& self, auto& visit) {
    visit("coordinator", self.coordinator);
    visit("participant", self.participant);
    visit("known", self.known);
    visit("configured", self.configured);
    visit("promises", self.promises);
    visit("processes", self.processes);
    visit("own", self.own);
  }
};

/// No snapshot begins while a role is down. None begins while urgent records wait, because it would
/// be ahead of them. (Records that are not urgent may wait: repeating them changes nothing.)
bool TwoPhaseReplica::begin_snapshot() {
  const bool head_is_only_in_records = is_out() && !received_head_.empty();
  snapshot_open_ =
      !is_halted() && !snapshot_sender_.sends() && !head_is_only_in_records && open_snapshot();
  return snapshot_open_;
}

/// The snapshot belongs to the host until the host has read its end. Otherwise the host would take
/// chunks that are meant for a new member.
Bytes TwoPhaseReplica::next_snapshot_piece() {
  Bytes chunk = snapshot_open_ ? next_chunk() : Bytes{};
  snapshot_open_ = !chunk.empty();
  return chunk;
}

std::optional<Footprint> TwoPhaseReplica::footprint() const {
  if (!alive_.participant) {
    return std::nullopt;
  }
  const CommittedState& state = participant_.state();
  return Footprint{.state_bytes = state.snapshot_bytes(),
                   .work = state.work(),
                   .time_ms = state.store().time_ms()};
}

/// An empty list of disks.
Bytes TwoPhaseReplica::neutral_record() const {
  return is_halted() ? Bytes{} : encode_as(RecordKind::met, ListRecord<KnownDisk>{});
}

bool TwoPhaseReplica::open_snapshot() {
  if (!alive_.coordinator || !alive_.participant || !outbox_.empty()) {
    return false;
  }
  Head head;
  head.known = transformed(identity_.notes(), KnownDisk::of);
  head.configured = changes_.configured();
  head.promises = changes_.promises();
  head.processes = processes_.all();
  head.own = own_process();
  coordinator_.encode_head(head.coordinator);
  participant_.begin_snapshot(head.participant);
  head_out_ = wire::encode(head);
  head_out_done_ = 0;
  next_chunk_ = Chunk::head;
  return true;
}

Bytes TwoPhaseReplica::next_chunk() {
  if (next_chunk_ == Chunk::head) {
    Bytes chunk(1, static_cast<char>(Chunk::head));
    chunk.append(head_out_, head_out_done_, chunk_body_bytes_max);
    head_out_done_ = std::min(head_out_.size(), head_out_done_ + chunk_body_bytes_max);
    if (head_out_done_ == head_out_.size()) {
      next_chunk_ = Chunk::items;
      free_bytes(head_out_);
    }
    return chunk;
  }
  if (next_chunk_ == Chunk::items) {
    Bytes items;
    if (participant_.next_items(items, chunk_body_bytes_max)) {
      return static_cast<char>(Chunk::items) + items;
    }
    next_chunk_ = Chunk::end;
    return Bytes(1, static_cast<char>(Chunk::end));
  }
  return {};
}

void TwoPhaseReplica::restore(ByteView chunk) {
  identity_.set_has_data();
  restore_chunk(chunk, std::nullopt, head_in_);
}

/// An empty chunk stands before each transfer, because the last one may have ended anywhere.
void TwoPhaseReplica::restore_received(ByteView chunk) {
  has_partial_copy_ = chunk.empty() || static_cast<Chunk>(chunk.front()) != Chunk::end;
  if (chunk.empty()) {
    received_head_.clear();
  } else {
    restore_chunk(chunk, Part::participant, received_head_);
  }
}

/// The host has verified the file's checksums, so an error here means that it was written wrongly.
void TwoPhaseReplica::restore_chunk(ByteView chunk, std::optional<Part> only, Bytes& head_so_far) {
  if (is_halted()) {
    return;
  }
  check(!chunk.empty());
  const auto kind = static_cast<Chunk>(chunk.front());
  chunk.remove_prefix(1);
  if (kind == Chunk::head) {
    head_so_far.append(chunk);
    return;
  }
  if (!head_so_far.empty()) {  // the head is complete, since another chunk has come
    const auto head = wire::decode<Head>(std::exchange(head_so_far, {}));
    check(head.has_value());
    if (identity_.on_feature_level(head->configured.now.feature_level)) {
      return;
    }
    if (!only) {
      changes_.recover(head->configured);
      changes_.recover(head->promises);
      processes_.recover_own(head->own);
      std::ranges::for_each(head->known, [this](const KnownDisk& known) { recover_disk(known); });
    }
    for (const ProcessOfNode& process : head->processes) {
      processes_.recover(process);  // a new member's snapshot has them too
    }
    check(only == Part::participant || coordinator_.restore_head(head->coordinator));
    check(only == Part::coordinator || participant_.restore_head(head->participant));
  }
  if (kind == Chunk::items && only != Part::coordinator) {
    check(participant_.restore_items(chunk));
  }
}

void TwoPhaseReplica::check_invariants() const {
  participant_.check_invariants();
  coordinator_.check_invariants();
}

// --- backups -------------------------------------------------------------------------------------

/// The head is that of a founder that has never run.
void TwoPhaseReplica::write_first_snapshot(const RestoredState& state, const OnChunk& on_chunk) {
  TwoPhaseReplica founder{state.founders.front(), state.founders, {}};
  Configured founders = founder.changes_.configured();
  founders.now.feature_level = state.feature_level;
  founder.changes_.recover(founders);
  check(founder.open_snapshot());
  while (founder.next_chunk_ == Chunk::head) {
    on_chunk(founder.next_chunk());
  }
  state.write_store(
      [&](ByteView items) { on_chunk(Bytes(1, static_cast<char>(Chunk::items)).append(items)); });
  on_chunk(Bytes(1, static_cast<char>(Chunk::end)));
}

std::optional<std::size_t> TwoPhaseReplica::apply_undecided() {
  return has_partial_copy_ ? std::nullopt : std::optional{participant_.commit_promised()};
}

// --- roles ---------------------------------------------------------------------------------------

bool TwoPhaseReplica::has_role(std::string_view role) const {
  return role == coordinator_role || role == participant_role;
}

bool TwoPhaseReplica::plays(std::string_view role) const {
  if (role == participant_role) {
    return alive_.participant && participant_.prepared() > 0;
  }
  return (role == coordinator_role || role == "leader") && alive_.coordinator && !is_halted() &&
         (coordinator_.undecided() > 0 || coordinator_.unacknowledged() > 0);
}

void TwoPhaseReplica::kill_role(std::string_view role) {
  check(has_role(role));
  if (role == coordinator_role && !std::exchange(killed_.coordinator, true)) {
    alive_.coordinator = false;
    crash_coordinator();
    participant_.release_undecided();
  } else if (role == participant_role && !std::exchange(killed_.participant, true)) {
    alive_.participant = false;
    participant_.die();
    digest_.reset();
    snapshot_receiver_ = {};  // a transfer must begin again
    received_head_.clear();
    changes_.set_received_snapshot({});
    outbox_.drop_participants_share();
    scheduler_.lose_participant();
  }
}

/// All parts of the role lose their memory.
void TwoPhaseReplica::crash_coordinator() {
  scheduler_.die();
  coordinator_.die();
  forwards_.die();
}

void TwoPhaseReplica::restore_role(std::string_view role, ByteView chunk) {
  kill_role(role);  // the role may still be running
  restore_chunk(chunk, role == coordinator_role ? Part::coordinator : Part::participant, head_in_);
}

void TwoPhaseReplica::recover_role(std::string_view role, ByteView record) {
  kill_role(role);
  recover_record(record, role == coordinator_role ? Part::coordinator : Part::participant);
}

void TwoPhaseReplica::start_role(std::string_view role, Instant now, Effects& out) {
  kill_role(role);
  if (is_halted()) {
    return;
  }
  lease_.set_time(now);
  if (role == coordinator_role) {
    alive_.coordinator = true;
    killed_.coordinator = false;
    participant_.release_decided();
    participant_.catch_up(now, out);
    coordinator_.start(now);
    forwards_.start(coordinator_.boot());
  } else {
    alive_.participant = true;
    killed_.participant = false;
    participant_.start(now);
    scheduler_.regain_participant();
  }
  flush(now, out);
}

}  // namespace kv::two_phase
