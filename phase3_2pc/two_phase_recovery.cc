// How a replica and its roles restart from a snapshot and records, and how a snapshot is taken.
#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "phase3_2pc/notes.h"
#include "phase3_2pc/two_phase_replica.h"

namespace kv::two_phase {
namespace {

constexpr std::size_t piece_body_bytes_max = snapshot_piece_bytes_max - 16;

template <typename Item>
std::vector<Item> items_of(ByteView record) {
  auto list = wire::decode<ListRecord<Item>>(record);
  check(list.has_value());
  return std::move(list->items);
}

}  // namespace

void TwoPhaseReplica::recover(ByteView record) {
  recover_record(record, std::nullopt);
}

void TwoPhaseReplica::recover_record(ByteView record, std::optional<Part> only) {
  if (is_halted()) {
    return;
  }
  check(!record.empty());
  const auto kind = static_cast<RecordKind>(record.front());
  record.remove_prefix(1);
  if (kind == RecordKind::copied) {
    for (const std::string& piece : items_of<std::string>(record)) {
      if (only != Part::coordinator) {
        restore_copied(piece);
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
    identity_.see_feature_level(changes_.now().feature_level);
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

/// Not while a role is down, and not while urgent records are waiting, because the image would be
/// ahead of them. (Records that are not urgent may wait: repeating them changes nothing.)
bool TwoPhaseReplica::begin_snapshot() {
  const bool head_is_only_in_records = is_out() && !copied_head_.empty();
  snapshot_open_ = !is_halted() && !copy_.sends() && !head_is_only_in_records && open_image();
  return snapshot_open_;
}

/// The image is the host's until it has seen the end. Otherwise it would take pieces of a copy.
Bytes TwoPhaseReplica::next_snapshot_piece() {
  Bytes piece = snapshot_open_ ? next_image_piece() : Bytes{};
  snapshot_open_ = !piece.empty();
  return piece;
}

bool TwoPhaseReplica::open_image() {
  if (!alive_.coordinator || !alive_.participant || !outbox_.empty()) {
    return false;
  }
  Head head;
  for (const DiskNote& note : identity_.notes()) {
    head.known.push_back(KnownDisk::of(note));
  }
  head.configured = changes_.configured();
  head.promises = changes_.promises();
  head.processes = processes_.all();
  head.own = own_process();
  coordinator_.encode_head(head.coordinator);
  participant_.begin_snapshot(head.participant);
  head_out_ = wire::encode(head);
  head_out_done_ = 0;
  next_piece_ = Piece::head;
  return true;
}

Bytes TwoPhaseReplica::next_image_piece() {
  if (next_piece_ == Piece::head) {
    Bytes piece(1, static_cast<char>(Piece::head));
    piece.append(head_out_, head_out_done_, piece_body_bytes_max);
    head_out_done_ = std::min(head_out_.size(), head_out_done_ + piece_body_bytes_max);
    if (head_out_done_ == head_out_.size()) {
      next_piece_ = Piece::items;
      head_out_ = {};
    }
    return piece;
  }
  if (next_piece_ == Piece::items) {
    Bytes items;
    if (participant_.next_items(items, piece_body_bytes_max)) {
      return static_cast<char>(Piece::items) + items;
    }
    next_piece_ = Piece::end;
    return Bytes(1, static_cast<char>(Piece::end));
  }
  return {};
}

void TwoPhaseReplica::restore(ByteView snapshot_piece) {
  restore_piece(snapshot_piece, std::nullopt, head_in_);
}

/// An empty piece stands before each copy, because the last one may have ended anywhere.
void TwoPhaseReplica::restore_copied(ByteView piece) {
  if (piece.empty()) {
    copied_head_.clear();
  } else {
    restore_piece(piece, Part::participant, copied_head_);
  }
}

/// The host has verified the file's checksums, so an error here means that it was written wrongly.
void TwoPhaseReplica::restore_piece(ByteView piece, std::optional<Part> only, Bytes& head_so_far) {
  if (is_halted()) {
    return;
  }
  check(!piece.empty());
  const auto kind = static_cast<Piece>(piece.front());
  piece.remove_prefix(1);
  if (kind == Piece::head) {
    head_so_far.append(piece);
    return;
  }
  if (!head_so_far.empty()) {  // it is complete, since another piece has come
    const auto head = wire::decode<Head>(std::exchange(head_so_far, {}));
    check(head.has_value());
    if (identity_.see_feature_level(head->configured.now.feature_level)) {
      return;
    }
    if (!only) {
      changes_.recover(head->configured);
      changes_.recover(head->promises);
      processes_.recover_own(head->own);
      std::ranges::for_each(head->known, [this](const KnownDisk& known) { recover_disk(known); });
    }
    for (const ProcessOfNode& process : head->processes) {
      processes_.recover(process);  // a new member's copy has them too
    }
    check(only == Part::participant || coordinator_.restore_head(head->coordinator));
    check(only == Part::coordinator || participant_.restore_head(head->participant));
  }
  if (kind == Piece::items && only != Part::coordinator) {
    check(participant_.restore_items(piece));
  }
}

void TwoPhaseReplica::check_invariants() const {
  participant_.check_invariants();
  coordinator_.check_invariants();
}

// --- roles ---------------------------------------------------------------------------------------

bool TwoPhaseReplica::has_role(std::string_view role) const {
  return role == coordinator_role || role == participant_role;
}

bool TwoPhaseReplica::plays(std::string_view role) const {
  if (role == participant_role) {
    return alive_.participant && participant_.prepared() > 0;
  }
  return (role == coordinator_role || role == "leader") && alive_.coordinator &&
         (coordinator_.undecided() > 0 || coordinator_.unacknowledged() > 0);
}

void TwoPhaseReplica::kill_role(std::string_view role) {
  check(has_role(role));
  if (role == coordinator_role && !std::exchange(killed_.coordinator, true)) {
    alive_.coordinator = false;
    coordinator_.die();
    forwards_.die();
    participant_.release_undecided();
  } else if (role == participant_role && !std::exchange(killed_.participant, true)) {
    alive_.participant = false;
    participant_.die();
    received_ = {};  // a copy must begin again
    copied_head_.clear();
    changes_.see_copied({});
    outbox_.drop_participants_share();
    coordinator_.lose_participant();
  }
}

void TwoPhaseReplica::restore_role(std::string_view role, ByteView snapshot_piece) {
  kill_role(role);  // the role may still be running
  restore_piece(snapshot_piece, role == coordinator_role ? Part::coordinator : Part::participant,
                head_in_);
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
  lease_.see_time(now);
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
    coordinator_.regain_participant();
  }
  flush(now, out);
}

}  // namespace kv::two_phase
