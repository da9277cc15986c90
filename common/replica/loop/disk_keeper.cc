#include "common/replica/loop/disk_keeper.h"

#include <algorithm>
#include <utility>

namespace kv::host {
namespace {

/// Other programs fill and free the volume too. A server measures it twice a second.
constexpr int measurements_until_idle = 20;
/// If all writes have waited so long for space, the disk counts as full.
constexpr Duration space_awaited_max = std::chrono::seconds{5};

}  // namespace

/// Until the first decision, no spare takes space that a snapshot may need.
DiskKeeper::DiskKeeper(const SnapshotRule& rule, NodeId self, Replica& replica,
                       storage::Journal& journal, storage::SnapshotFiles& files,
                       SnapshotTaker& taker)
    : rule_(rule), self_(self), replica_(replica), journal_(journal), files_(files), taker_(taker) {
  decision_.journal = {.quota_bytes = 0, .space_comes = true};
  pass_plan_on();
}

Bytes DiskKeeper::advance(Instant now, Host host) {
  watch_replica(now);
  if (!taker_.idle()) {
    follow_taker();
    pace_journal();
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
  if (!has_new_files && (usage_version_ != version || host_ != host)) {
    if (const auto usage = journal_.usage(newest().record)) {
      is_measuring_ = false;
      host_ = host;
      record = review(now, *usage);
    }
  }
  usage_version_ = version;
  if (has_new_files || (now >= measures_at_ && !is_measuring_)) {
    journal_.measure();
    is_measuring_ = true;
    measures_at_ = now + pause();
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
  decision_ = {.journal = {.segment_bytes = decision_.journal.segment_bytes,
                           .reusable_bytes_max = storage::unlimited_bytes},
               .needed_bytes = decision_.needed_bytes};
  exceeds_quota_ = false;
  usage_version_.reset();  // so advance() measures first
  journal_.pause_after(UINT64_MAX);
  pass_plan_on();
}

Duration DiskKeeper::pause() const {
  return rule_.idle_after / measurements_until_idle;
}

bool DiskKeeper::admit(Instant now, ByteView message) {
  const auto is_write = [&] { return replica_.label_of(message).purpose == MessagePurpose::write; };
  const std::uint64_t bytes = std::max(footprint_.unapplied_bytes, deferred_write_bytes_);
  if (!exceeds_quota_ && bytes <= decision_.unapplied_bytes_max) {
    drops_since_.reset();
    if (taker_.is_deferred() && is_write()) {
      deferred_write_bytes_ += wire::journal_unit_bytes + message.size();  // its batch is padded
    }
    return true;
  }
  if (!is_write()) {
    return true;
  }
  // A few pass, less and less often: a new leader may have to replicate more before it can commit.
  const bool passes = drops_since_ && now >= admits_one_at_;
  if (passes || !drops_since_) {
    drops_since_ = drops_since_.value_or(now);
    admits_one_at_ = now + 2 * pause() + (now - *drops_since_);
  }
  return passes;
}

void DiskKeeper::watch_replica(Instant now) {
  footprint_.unapplied_bytes = footprint_.waiting_bytes = 0;
  if (const std::optional<Footprint> footprint = replica_.footprint()) {
    work_ += minus(footprint->work, footprint_.work);
    idle_snapshots_ = footprint->work == footprint_.work ? idle_snapshots_ : 0;
    footprint_ = *footprint;
    has_footprint_ = true;
  }
  // With != on the optional itself, GCC compares its unset value first, and memcheck reports that.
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
    pass_plan_on();
  }
}

void DiskKeeper::pass_plan_on() {
  storage::JournalPlan plan = decision_.journal;
  plan.space_comes = plan.space_comes && !has_given_up_;
  journal_.follow(plan);
}

/// The plan stays while the snapshot files change. Only the records that a snapshot covers may
/// exceed it, since the snapshot can't end without them.
void DiskKeeper::follow_taker() {
  if (std::exchange(taker_was_busy_, true)) {
    return;
  }
  exceeds_quota_ = false;
  written_before_ = journal_.bytes_written();
  takes_snapshot_ = !taker_.drops();
  if (takes_snapshot_) {
    state_bytes_before_ = footprint_.state_bytes;
    work_ = replays_ = deferred_write_bytes_ = 0;
  }
  storage::JournalPlan& plan = decision_.journal;
  plan.quota_bytes = std::max(plan.quota_bytes, decision_.step_quota_bytes);
  plan.urgent_records = takes_snapshot_ ? taker_.record() : 0;
  pass_plan_on();
}

/// Spreads the journal's share over the taker's task, so that writes slow down and never stop. If
/// the journal has half that pace, the snapshot hurries. If it is ahead by a quarter, it waits.
void DiskKeeper::pace_journal() {
  const std::optional<std::uint64_t> done = taker_.writer().bytes_done();
  if (!done) {
    return journal_.pause_after(UINT64_MAX);
  }
  const double progress =
      std::min(static_cast<double>(*done) / static_cast<double>(task_bytes_ + 1), 2.0);
  const auto share = static_cast<double>(decision_.paced_bytes);
  const std::uint64_t even = written_before_ + static_cast<std::uint64_t>(share * progress);
  taker_.writer().hurry(journal_.bytes_written() >= (written_before_ + even) / 2);
  journal_.pause_after(even + decision_.paced_bytes / 4);
}

/// A decision that counts on untried space waits for a probe.
Bytes DiskKeeper::review(Instant now, storage::JournalUsage usage) {
  const std::uint64_t snapshots = snapshot_bytes();
  const bool has_probed = volume_.is_probing();
  if (has_probed) {
    volume_.end_probe(now, usage.granted_bytes + snapshots);
  } else if (usage.is_refused_space || taker_.has_failed() || journal_.lacks_space()) {
    volume_.doubt(pause());
  }
  usage.capacity_bytes = std::min(usage.capacity_bytes, minus(volume_.quota_bytes(), snapshots));
  const DiskDecision decision = decide(rule_, facts(now, usage));
  const std::uint64_t counted_on = decision.counted_on_bytes + usage.spare_bytes;
  if (!has_probed && volume_.is_probe_due(now, counted_on)) {
    journal_.probe(volume_.begin_probe(std::max(counted_on, decision.needed_bytes)) - snapshots);
    is_measuring_ = true;
    taker_.want(false);
    return {};
  }
  decision_ = decision;
  // The journal sizes its last segments by the free space, which does not show a quota.
  decision_.journal.quota_bytes =
      std::min(decision.journal.quota_bytes,
               minus(volume_.quota_bytes(), snapshots + rule_.journal_bytes_least / 64));
  // The file system and small files take a little of a volume that has the planned size.
  missing_bytes_ = minus(decision.needed_bytes, usage.capacity_bytes + snapshots);
  missing_bytes_ = missing_bytes_ > rule_.journal_bytes_least ? missing_bytes_ : 0;
  return carry_out(now, usage);
}

Bytes DiskKeeper::carry_out(Instant now, const storage::JournalUsage& usage) {
  using Step = DiskDecision::Step;
  storage::JournalPlan& plan = decision_.journal;
  const bool drops = decision_.step == Step::drop_snapshot;
  // If no snapshot can begin for a while, the peers' writes end at the quota too. Otherwise they
  // would take its space, and the disk would stay full.
  if (host_ == Host::lacks_role ||
      (host_ == Host::ready && (taker_.backs_off(now) || !plan.space_comes))) {
    plan.urgent_records = 0;
    plan.trims = false;
  }
  if (drops || (host_ == Host::ready && !taker_.backs_off(now) && !taker_.is_deferred())) {
    plan.quota_bytes = std::max(plan.quota_bytes, decision_.step_quota_bytes);  // it begins at once
    if (decision_.step == Step::snapshot && decision_.begins_segment) {
      journal_.end_segment();
    }
  }
  plan.space_comes = plan.space_comes && (drops || host_ != Host::lacks_role);
  pass_plan_on();
  exceeds_quota_ = usage.segment_bytes > plan.quota_bytes;

  // A Replica that has put a snapshot off may hold other work back until it has taken one.
  const bool frees_space =
      drops || plan.trims || (decision_.step == Step::await_space && usage.spare_bytes > 0);
  const bool wants = decision_.step == Step::snapshot || (taker_.is_deferred() && !frees_space);
  taker_.want(wants && host_ == Host::ready);
  taker_.expect(footprint_.state_bytes);
  task_bytes_ = drops || !has_footprint_ ? newest().bytes
                                         : footprint_.state_bytes + footprint_.unapplied_bytes;
  if (drops) {
    taker_.drop();
    follow_taker();
  }
  if (host_ != Host::ready) {
    return {};
  }
  idle_snapshots_ = usage.awaits_record ? std::min(idle_snapshots_, 1) : idle_snapshots_;
  return usage.awaits_record || (wants && next_record_ == newest().record) ? neutral_record()
                                                                           : Bytes{};
}

DiskFacts DiskKeeper::facts(Instant now, const storage::JournalUsage& usage) const {
  const JournalGrowth growth = taker_.growth();
  const storage::SnapshotFiles::Kept last = newest();
  const bool has_record = next_record_ > last.record || !replica_.neutral_record().empty();
  DiskFacts facts{.node = self_,
                  .state_bytes = has_footprint_ ? footprint_.state_bytes
                                                : std::max(last.bytes, growth.snapshot_bytes),
                  .unapplied_bytes = footprint_.unapplied_bytes,
                  .replay_bytes = growth.disk_bytes * (1 + replays_),
                  .replay_work = work_ * (1 + replays_),
                  .snapshot_bytes = snapshot_bytes(),
                  .newest_snapshot_bytes = last.bytes,
                  .journal = usage,
                  .is_idle = now - written_at_ >= staggered(rule_.idle_after, self_),
                  .owes_snapshot = taker_.owes_snapshot(),
                  .can_snapshot = has_record && idle_snapshots_ < idle_snapshots_max,
                  .can_drop = taker_.may_drop(now),
                  .has_old_files = files_.has_old()};
  // The role that applies entries is dead. When it returns, they may all wait behind a gap.
  if (host_ == Host::lacks_role && has_footprint_ && !replica_.footprint()) {
    facts.unapplied_bytes = growth.disk_bytes;
  }
  if (has_footprint_ && state_bytes_before_) {
    facts.surplus_bytes = minus(growth.snapshot_bytes, *state_bytes_before_);
  }
  return facts;
}

std::uint64_t DiskKeeper::snapshot_bytes() const {
  std::uint64_t bytes = 0;
  for (const storage::SnapshotFiles::Kept& kept : files_.kept()) {
    bytes += kept.bytes;
  }
  return bytes;
}

storage::SnapshotFiles::Kept DiskKeeper::newest() const {
  return files_.kept().empty() ? storage::SnapshotFiles::Kept{} : files_.kept().front();
}

/// That record does not end the replica's idleness.
Bytes DiskKeeper::neutral_record() {
  Bytes record = replica_.neutral_record();
  next_record_ = journal_.next_record() + (record.empty() ? 0 : 1);
  return record;
}

}  // namespace kv::host
