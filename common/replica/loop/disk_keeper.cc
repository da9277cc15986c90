#include "common/replica/loop/disk_keeper.h"

#include <algorithm>
#include <utility>

namespace kv::host {
namespace {

/// The disk counts as full when all writes have waited this long for space.
constexpr Duration space_awaited_max = std::chrono::seconds{5};

}  // namespace

/// Until the keeper has first decided how to share the disk, the journal gets a quota of 0. So the
/// journal creates no segments in advance, which could take space that a snapshot needs.
DiskKeeper::DiskKeeper(const SnapshotRule& rule, NodeId self, Replica& replica,
                       storage::Journal& journal, storage::SnapshotFiles& files,
                       SnapshotTaker& taker)
    : rule_(rule), self_(self), replica_(replica), journal_(journal), files_(files), taker_(taker) {
  decision_.journal = {.quota_bytes = 0, .space_comes = true};
  send_plan_to_journal();
}

Bytes DiskKeeper::advance(Instant now, Host host) {
  watch_replica(now);
  if (!taker_.idle()) {
    follow_taker();
    pace_journal();
    end_task_if_in_the_way();
  } else if (taker_was_busy_) {
    idle_snapshots_ += takes_snapshot_ && !taker_.owes_snapshot() ? 1 : 0;
    journal_.pause_after(UINT64_MAX);
  }
  watch_space(now);
  if (!taker_.idle()) {
    return {};
  }
  Bytes record;
  const bool has_new_files = std::exchange(taker_was_busy_, false) || !usage_version_;
  const std::uint64_t version = journal_.usage_version();
  // If a peer's snapshot has made the state much larger, the plan for the deferred local snapshot
  // is outdated. That snapshot must wait for a new decision.
  const bool is_outdated =
      taker_.is_deferred() && footprint_.state_bytes > state_bytes_ + rule_.journal_bytes_min;
  if (is_outdated) {
    taker_.want(false);
  }
  if (!has_new_files && (usage_version_ != version || host_ != host || is_outdated)) {
    if (const auto usage = journal_.usage(files_.newest().record)) {
      is_measuring_ = false;
      host_ = host;
      record = make_decision(now, *usage);
    }
  }
  usage_version_ = version;
  if (has_new_files || (now >= measures_at_ && !is_measuring_)) {
    journal_.measure();
    is_measuring_ = true;
    measures_at_ = now + measure_interval_;
  }
  return record;
}

Instant DiskKeeper::due() const {
  const Instant gives_up = has_given_up_ ? never : gives_up_at_;
  if (!taker_.idle()) {
    return gives_up;
  }
  return taker_was_busy_ ? Instant{} : std::min(gives_up, is_measuring_ ? never : measures_at_);
}

void DiskKeeper::suspend() {
  // Limit the length of new segments here, because right after a start no earlier decision has set
  // a limit.
  decision_ = {.journal = {.segment_bytes =
                               std::min(decision_.journal.segment_bytes, rule_.journal_bytes_min),
                           .reusable_bytes_max = storage::unlimited_bytes},
               .needed_bytes = decision_.needed_bytes};
  exceeds_quota_ = false;
  usage_version_.reset();  // makes the next advance() measure the disk before it decides
  journal_.pause_after(UINT64_MAX);
  send_plan_to_journal();
}

/// If the disk keeps refusing space although its volume is large enough, a hidden quota is the
/// likely cause. The present size of the files then serves as the quota's size.
VolumeNeed DiskKeeper::need() const {
  // Ignore a small shortfall: the file system and small files take a little of any volume.
  const auto missing_in = [this](std::uint64_t bytes) {
    const std::uint64_t missing = minus(decision_.needed_bytes, bytes);
    return missing > rule_.journal_bytes_min ? missing : 0;
  };
  const bool lasts = has_given_up_ || !decision_.journal.space_comes;
  const bool is_quota = lasts && missing_in(volume_bytes_) == 0 &&
                        (taker_.refusals() > 0 || journal_.is_refused_space());
  return {decision_.needed_bytes, missing_in(is_quota ? held_bytes_ : volume_bytes_), is_quota};
}

bool DiskKeeper::admit(Instant now, ByteView message) {
  const auto is_write = [&] { return replica_.label_of(message).purpose == MessagePurpose::write; };
  const std::uint64_t bytes = std::max(footprint_.unapplied_bytes, deferred_write_bytes_);
  if (!exceeds_quota_ && bytes <= decision_.unapplied_bytes_max) {
    trickle_.end();
    if (taker_.is_deferred() && is_write()) {
      // The journal pads each batch of records, so count one unit of padding for each message.
      deferred_write_bytes_ += wire::journal_unit_bytes + message.size();
    }
    return true;
  }
  return !is_write() || trickle_.passes(now, bytes, !exceeds_quota_ && deferred_write_bytes_ == 0);
}

void DiskKeeper::watch_replica(Instant now) {
  footprint_.unapplied_bytes = footprint_.waiting_bytes = 0;
  if (const std::optional<Footprint> footprint = replica_.footprint()) {
    work_ += minus(footprint->work, footprint_.work);
    idle_snapshots_ = footprint->work == footprint_.work ? idle_snapshots_ : 0;
    footprint_ = *footprint;
    has_footprint_ = true;
  }
  // value_or() avoids a false alarm: for != on an empty optional, GCC's code reads the
  // uninitialized value, and Valgrind reports that.
  if (const std::uint64_t next = journal_.next_record(); next_record_.value_or(next + 1) != next) {
    next_record_ = next;
    written_at_ = now;
    idle_snapshots_ = 0;
  }
}

void DiskKeeper::watch_space(Instant now) {
  gives_up_at_ = journal_.lacks_space() ? std::min(gives_up_at_, now + space_awaited_max) : never;
  if (const bool gives_up = now >= gives_up_at_;
      std::exchange(has_given_up_, gives_up) != gives_up) {
    send_plan_to_journal();
  }
}

void DiskKeeper::send_plan_to_journal() {
  storage::JournalPlan plan = decision_.journal;
  plan.space_comes = plan.space_comes && !has_given_up_;
  journal_.follow(plan);
}

/// Sets the journal's space limits (its plan) when the SnapshotTaker begins a task. The plan stays
/// the same while the snapshot files change. Only the records that the snapshot covers may exceed
/// the plan's quota, because the snapshot can't finish without them.
void DiskKeeper::follow_taker() {
  if (std::exchange(taker_was_busy_, true)) {
    return;
  }
  written_before_ = journal_.bytes_written();
  takes_snapshot_ = taker_.takes_snapshot();
  exceeds_quota_ = exceeds_quota_ && (!takes_snapshot_ || taker_.refusals() > 1);
  if (takes_snapshot_) {
    state_bytes_before_ = footprint_.state_bytes;
    work_ = replays_ = deferred_write_bytes_ = 0;
  }
  storage::JournalPlan& plan = decision_.journal;
  plan.quota_bytes = decision_.step_quota_bytes > 0 ? decision_.step_quota_bytes : plan.quota_bytes;
  decision_.holds_writes = false;
  plan.urgent_records = takes_snapshot_ ? taker_.record() : 0;
  send_plan_to_journal();
}

/// While the SnapshotTaker works, the journal may write only `paced_bytes`. This function spreads
/// those bytes evenly over the task, so that writes slow down but never stop. The *even pace* is
/// the rate at which the journal would use up those bytes exactly when the task ends. If the
/// journal writes at half that rate or faster, the snapshot is written at full speed, so that it
/// ends in time. If the journal gets ahead of the even pace by a quarter of `paced_bytes`, the
/// journal pauses.
void DiskKeeper::pace_journal() {
  const std::optional<std::uint64_t> done = taker_.writer().bytes_done();
  if (!done) {
    return journal_.pause_after(UINT64_MAX);
  }
  const double progress =
      std::min(static_cast<double>(*done) / static_cast<double>(task_bytes_ + 1), 2.0);
  const auto share = static_cast<double>(decision_.paced_bytes);
  const std::uint64_t even = written_before_ + static_cast<std::uint64_t>(share * progress);
  taker_.writer().hurry(journal_.bytes_written() >= (written_before_ + even) / 2 ||
                        journal_.is_refused_space() || !takes_snapshot_);
  journal_.pause_after(even + decision_.paced_bytes / 4);
}

/// Abandons the running snapshot if the journal can't write, because the snapshot may be using the
/// space that the journal needs. The snapshot is taken again after the spare copy is removed, or
/// after the records that it waited for are durable.
void DiskKeeper::end_task_if_in_the_way() {
  if ((decision_.gives_way && journal_.is_refused_space()) ||
      (taker_.awaits_records() && journal_.is_stalled())) {
    taker_.abandon();
  }
}

Bytes DiskKeeper::make_decision(Instant now, const storage::JournalUsage& usage) {
  state_bytes_ = footprint_.state_bytes;
  volume_bytes_ = files_.kept_bytes() + usage.capacity_bytes;
  held_bytes_ = files_.kept_bytes() + usage.segment_bytes;
  decision_ = decide(rule_, facts(now, usage));
  return carry_out(now, usage);
}

Bytes DiskKeeper::carry_out(Instant now, const storage::JournalUsage& usage) {
  using Step = DiskDecision::Step;
  storage::JournalPlan& plan = decision_.journal;
  const bool drops = decision_.step == Step::drop_snapshot;
  // If no snapshot can begin for a while, the quota also applies to the peers' writes. Otherwise
  // they would take the snapshot's space, and the disk would stay full.
  if (host_ == Host::lacks_role ||
      (host_ == Host::ready && (taker_.backs_off(now) || !plan.space_comes))) {
    plan.urgent_records = 0;
    plan.trims = false;
  }
  if (drops || (host_ == Host::ready && !taker_.backs_off(now) && !taker_.is_deferred())) {
    // The decided step (a snapshot or a removal) begins in this turn, so the journal
    // gets that step's quota now.
    plan.quota_bytes = std::max(plan.quota_bytes, decision_.step_quota_bytes);
    if (decision_.step == Step::snapshot && decision_.begins_segment) {
      journal_.end_segment();
    }
  }
  plan.space_comes = plan.space_comes && (drops || host_ != Host::lacks_role);
  send_plan_to_journal();
  exceeds_quota_ = decision_.drops_peer_writes || usage.segment_bytes > plan.quota_bytes;

  // Keep asking for a snapshot that the Replica has deferred, unless space is being freed first.
  // The Replica may hold other work back until that snapshot is taken.
  const bool frees_space =
      drops || plan.trims || (decision_.step == Step::await_space && usage.spare_bytes > 0);
  const bool wants = decision_.step == Step::snapshot || (taker_.is_deferred() && !frees_space);
  taker_.want(wants && host_ == Host::ready);
  taker_.expect(footprint_.state_bytes);
  task_bytes_ = drops || !has_footprint_ ? files_.newest().bytes
                                         : footprint_.state_bytes + footprint_.unapplied_bytes;
  if (drops) {
    taker_.drop();
    follow_taker();
  }
  if (host_ != Host::ready) {
    return {};
  }
  idle_snapshots_ = usage.awaits_record ? std::min(idle_snapshots_, 1) : idle_snapshots_;
  return usage.awaits_record || (wants && next_record_ == files_.newest().record) ? neutral_record()
                                                                                  : Bytes{};
}

DiskFacts DiskKeeper::facts(Instant now, const storage::JournalUsage& usage) const {
  const JournalGrowth growth = taker_.growth();
  const storage::SnapshotFiles::Kept last = files_.newest();
  const bool has_record = next_record_ > last.record || !replica_.neutral_record().empty();
  DiskFacts facts{.node = self_,
                  .state_bytes = has_footprint_ ? footprint_.state_bytes
                                                : std::max(last.bytes, growth.snapshot_bytes),
                  .unapplied_bytes = footprint_.unapplied_bytes,
                  .replay_bytes = growth.disk_bytes * (1 + replays_),
                  .replay_work = work_ * (1 + replays_),
                  .snapshot_bytes = files_.kept_bytes(),
                  .newest_snapshot_bytes = last.bytes,
                  .journal = usage,
                  .refused_snapshots = taker_.refusals(),
                  .is_deferred = taker_.is_deferred() && host_ != Host::lacks_role,
                  .is_idle = is_idle(now),
                  .owes_snapshot = taker_.owes_snapshot(),
                  .can_snapshot = has_record && idle_snapshots_ < idle_snapshots_max,
                  .can_drop = taker_.may_drop(now),
                  .has_old_files = files_.has_old()};
  // The role that applies entries is dead. When it restarts, all entries since the last snapshot
  // may be stuck behind a gap in the log, so count them all as unapplied.
  if (host_ == Host::lacks_role && has_footprint_ && !replica_.footprint()) {
    facts.unapplied_bytes = growth.disk_bytes;
  }
  if (has_footprint_ && state_bytes_before_) {
    facts.surplus_bytes = minus(growth.snapshot_bytes, *state_bytes_before_);
  }
  return facts;
}

/// Returns a record that changes no state (Replica::neutral_record()), for the caller to append.
/// The record is counted here in advance, so that watch_replica() does not mistake it for a write
/// and an idle replica still counts as idle.
Bytes DiskKeeper::neutral_record() {
  Bytes record = replica_.neutral_record();
  next_record_ = journal_.next_record() + (record.empty() ? 0 : 1);
  return record;
}

}  // namespace kv::host
