// How a node restarts from its disk, and what faults do to it. node.cc has its normal work.
#include <algorithm>

#include "common/core/check.h"
#include "common/sim/node.h"
#include "common/wire/logfmt.h"

namespace kv::sim {
namespace {

using std::chrono::hours;
using std::chrono::microseconds;

constexpr std::int64_t million = 1'000'000;

}  // namespace

// --- the start -----------------------------------------------------------------------------------

void Node::start() {
  check(!up());
  refused_ = false;
  clock_anchor_ = world_.now();  // a clock starts at any time, different after each restart
  local_anchor_ = Instant{} + random_.between(Duration{hours{1}}, Duration{hours{1000}});
  if (std::ranges::find(scenario_.faults, DiskDamage::older, &Fault::damage) !=
      scenario_.faults.end()) {
    older_disk_ = disk_.copy();
  }
  replica_ = protocol_.make(self_, scenario_.nodes, random_.next());
  if (!recover()) {
    return;
  }
  given_out_ = storage_.written();
  replica_->start(local_now(), effects_);
  after_call();
  ship();
}

/// False if the process ended: because of damage, or because a fault ends it here.
bool Node::recover() {
  plan_power_loss(CrashPoint::during_recovery, 0, 12);
  const auto recovery = storage_.open({
      .on_piece =
          [this](ByteView piece) {
            snapshot_bytes_ += piece.size();
            replica_->restore(piece);
          },
      .on_record =
          [this](ByteView record) {
            bytes_since_snapshot_ += record.size();
            replica_->recover(record);
          },
      .on_damaged_snapshot = [this](const std::string& why) { note_damaged_snapshot(why); },
  });
  if (!storage_.broken_promise().empty()) {
    world_.fail("what_was_synced_is_recovered", storage_.broken_promise());
  }
  if (!recovery && !(recovery.error().code && storage_.lost_power())) {
    refuse(recovery.error().message);
    return false;
  }
  if (dies_at(CrashPoint::during_recovery)) {
    return false;
  }
  world_.counts.torn_tails += recovery->torn_bytes > 0 ? 1 : 0;
  world_.note(self_, Level::info,
              wire::LogFields{}
                  .add("event", "start")
                  .add("snapshot", recovery->snapshot_record)
                  .add("records", storage_.written() - recovery->snapshot_record)
                  .add("torn_bytes", recovery->torn_bytes)
                  .text());
  return true;
}

void Node::note_damaged_snapshot(const std::string& why) {
  note_event(Level::error, "snapshot_damaged", "why", why);
  if (disk_.rotten().empty()) {
    world_.fail("what_a_crash_leaves_is_recovered", why);
  }
}

void Node::refuse(const std::string& why) {
  ++world_.counts.refused_starts;
  note_event(Level::error, "refused", "why", why);
  const std::set<std::string>& rotten = disk_.rotten();
  const bool spared = rotten.size() == 1 && NodeStorage::is_snapshot(*rotten.begin());
  if (rotten.empty()) {
    world_.fail("what_a_crash_leaves_is_recovered", why);
  } else if (spared) {
    world_.fail("one_damaged_snapshot_costs_nothing", why);
  }
  drop_memory();
  refused_ = true;
}

void Node::crash(const Armed& armed) {
  held_down_by_.push_back(armed.fault);
  if (up()) {
    ++world_.counts.crashes;
    note_event(Level::warn, "crash", "point", name_of(armed.point));
    drop_memory();
  }
  disk_waited_ = disk_waited_ && armed.damage == DiskDamage::none;
  if (armed.damage == DiskDamage::rot) {
    note_event(Level::warn, "disk_rot", "file", disk_.rot(random_));
  } else if (armed.damage == DiskDamage::wiped) {
    disk_.wipe();
    storage_.forget();
    note_event(Level::warn, "disk_wiped");
  } else if (armed.damage == DiskDamage::older && older_disk_) {
    disk_ = older_disk_->copy();
    storage_.forget();
    note_event(Level::warn, "disk_older");
  }
}

void Node::arm(std::uint32_t fault, CrashPoint point, DiskDamage damage) {
  const Armed armed{.fault = fault, .point = point, .damage = damage};
  if (point == CrashPoint::now) {
    crash(armed);
  } else {
    armed_.push_back(armed);
  }
}

void Node::lift(std::uint32_t fault) {
  std::erase_if(armed_, [fault](const Armed& armed) { return armed.fault == fault; });
  if (std::erase(held_down_by_, fault) > 0 && held_down_by_.empty() && !up()) {
    start();
  }
}

bool Node::dies_at(CrashPoint point) {
  const auto armed = std::ranges::find(armed_, point, &Armed::point);
  if (armed == armed_.end()) {
    return false;
  }
  const Armed struck = *armed;
  armed_.erase(armed);
  crash(struck);
  return true;
}

/// If a crash is armed for `point`, the power fails during the next step: after a drawn number of
/// changes to the disk, or at its end. dies_at() must follow the step.
void Node::plan_power_loss(CrashPoint point, std::uint64_t changes_least,
                           std::uint64_t changes_max) {
  if (std::ranges::find(armed_, point, &Armed::point) != armed_.end()) {
    storage_.lose_power_after(random_.between(changes_least, changes_max));
  }
}

/// While it has power, the simulated disk does everything that it is asked.
void Node::expect_success(const Result<>& step) {
  if (!step && !storage_.lost_power()) {
    world_.fail("the_files_work_on_a_sound_disk", step.error().message);
  }
}

void Node::expect_success(std::error_code error) {
  if (error) {
    expect_success(Error{"snapshot: " + error.message(), error});
  }
}

/// The process ends, and the disk loses some of what was not synced.
void Node::drop_memory() {
  storage_.close();
  disk_.crash(random_);
  ++boot_;
  replica_.reset();
  for (const Input& input : inbox_) {
    give_back(input);
  }
  inbox_.clear();
  effects_.clear();
  unwritten_.clear();
  waiting_.clear();
  open_requests_.clear();
  ops_.clear();
  roles_to_start_.clear();
  snapshot_record_.reset();
  snapshot_refused_since_.reset();
  snapshot_not_before_ = {};
  run_planned_ = run_missed_ = syncing_ = sync_held_ = snapshot_complete_ = false;
  told_room_ = true;
  wake_planned_ = never;
  bytes_since_snapshot_ = snapshot_bytes_ = 0;
}

void Node::resume() {
  check(pauses_ > 0);
  if (--pauses_ > 0 || !up()) {
    return;
  }
  note_event(Level::warn, "resume");
  if (run_missed_) {
    run_missed_ = false;
    plan_run();
  }
  try_held_sync();
}

// --- clock and disk ------------------------------------------------------------------------------

void Node::set_clock_rate(Share rate) {
  local_anchor_ = local_now();
  clock_anchor_ = world_.now();
  clock_rate_ = rate;
  plan_wake();
}

void Node::jump_clock(Duration forward) {
  local_anchor_ += forward;
  plan_wake();
}

Instant Node::local_now() const {
  const std::int64_t passed = (world_.now() - clock_anchor_).count();
  return local_anchor_ + Duration{passed * clock_rate_.ppm / million};
}

Duration Node::until(Instant local) const {
  const std::int64_t left = (local - local_now()).count();
  return left <= 0 ? Duration{} : Duration{left * million / clock_rate_.ppm + 1};
}

void Node::set_disk(DiskState state, std::uint32_t factor) {
  const bool room_changes = (state == DiskState::full) != (disk_state_ == DiskState::full);
  disk_state_ = state;
  disk_factor_ = factor;
  reserve_left_ = scenario_.disk.segment_bytes / 4;
  if (room_changes && up()) {
    plan_run();  // so that the replica is told
  }
  try_held_sync();
  write_records();
}

// --- a snapshot ----------------------------------------------------------------------------------

void Node::begin_snapshot_if_due() {
  const std::uint64_t after = scenario_.disk.snapshot_after;
  if (!up() || snapshot_record_ || after == 0 || world_.now() < snapshot_not_before_ ||
      bytes_since_snapshot_ < std::max(after, snapshot_bytes_)) {
    return;  // a large snapshot is only worthwhile after many changes
  }
  if (!replica_->begin_snapshot()) {
    return put_snapshot_off();
  }
  snapshot_refused_since_.reset();
  snapshot_record_ = given_out_;
  snapshot_complete_ = false;
  bytes_since_snapshot_ = 0;
  snapshot_bytes_ = 0;
  expect_success(storage_.snapshots().begin(given_out_));
  plan_snapshot_piece();
}

void Node::plan_snapshot_piece() {
  const Span& takes = scenario_.disk.snapshot_piece;
  schedule(EventKind::snapshot, std::max(Duration{1}, random_.between(takes.low, takes.high)));
}

/// A later run tries again.
void Node::put_snapshot_off() {
  ++world_.counts.snapshots_put_off;
  snapshot_not_before_ = world_.now() + random_.between(microseconds{200}, microseconds{20'000});
  snapshot_refused_since_ = snapshot_refused_since_.value_or(world_.now());
  if (world_.now() - *snapshot_refused_since_ >= snapshot_late) {
    snapshot_refused_since_ = world_.now();
    note_event(Level::warn, "snapshot_late", "why", "the replica can't take one now");
  }
}

void Node::take_snapshot_piece() {
  if (pauses_ == 0 && !snapshot_complete_) {
    const Bytes piece = replica_->next_snapshot_piece();
    snapshot_complete_ = piece.empty();
    if (!piece.empty()) {
      expect_success(storage_.snapshots().add(piece));
      snapshot_bytes_ += piece.size();
    }
  }
  // The journal must have everything that the snapshot covers. Otherwise it would end before the
  // snapshot.
  const bool disk_works = disk_state_ == DiskState::healthy || disk_state_ == DiskState::slow;
  if (snapshot_complete_ && pauses_ == 0 && disk_works && storage_.synced() >= *snapshot_record_) {
    return keep_snapshot();
  }
  plan_snapshot_piece();
}

void Node::keep_snapshot() {
  // finish() writes, syncs, renames, and syncs the folder. The earlier point wins.
  plan_power_loss(CrashPoint::after_rename, 3, 3);
  plan_power_loss(CrashPoint::before_rename, 0, 2);
  expect_success(storage_.snapshots().finish());
  if (dies_at(CrashPoint::before_rename) || dies_at(CrashPoint::after_rename) ||
      dies_at(CrashPoint::before_truncate)) {
    return;
  }
  plan_power_loss(CrashPoint::after_truncate, 1, 8);
  expect_success(storage_.truncate());
  if (dies_at(CrashPoint::after_truncate)) {
    return;
  }
  ++world_.counts.snapshots;
  note_event(Level::info, "snapshot", "record", std::to_string(*snapshot_record_));
  snapshot_record_.reset();
}

// --- roles ---------------------------------------------------------------------------------------

bool Node::plays(std::string_view role) const {
  const Roles* parts = up() ? roles() : nullptr;
  return parts != nullptr && parts->plays(role);
}

bool Node::kill_role(const std::string& role) {
  Roles* parts = up() ? roles() : nullptr;
  if (parts == nullptr || !parts->has_role(role)) {
    return false;
  }
  note_event(Level::warn, "role_died", "role", role);
  parts->kill_role(role);
  return true;
}

void Node::start_role(const std::string& role) {
  if (up()) {
    roles_to_start_.push_back(role);
    start_waiting_roles();
  }
}

/// A restarted role reads the journal, so the records of the old one must be there.
void Node::start_waiting_roles() {
  if (!up() || roles_to_start_.empty() || storage_.synced() < given_out_) {
    return;
  }
  const std::vector<std::string> names = std::move(roles_to_start_);
  roles_to_start_.clear();
  for (const std::string& role : names) {
    note_event(Level::warn, "role_born", "role", role);
    expect_success(storage_.replay({
        .on_piece = [&](ByteView piece) { roles()->restore_role(role, piece); },
        .on_record = [&](ByteView record) { roles()->recover_role(role, record); },
        .on_damaged_snapshot = [this](const std::string& why) { note_damaged_snapshot(why); },
    }));
    roles()->start_role(role, local_now(), effects_);
    after_call();
  }
  ship();
}

}  // namespace kv::sim
