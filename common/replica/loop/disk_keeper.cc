#include "common/replica/loop/disk_keeper.h"

#include <algorithm>
#include <utility>

namespace kv::host {
namespace {

/// Other programs fill and free the volume too. A server measures it twice a second.
constexpr int measurements_until_idle = 20;

}  // namespace

/// Until the first decision, no spare takes space that a snapshot may need.
DiskKeeper::DiskKeeper(const SnapshotRule& rule, NodeId self, Replica& replica,
                       storage::Journal& journal, storage::SnapshotFiles& files,
                       SnapshotTaker& taker)
    : rule_(rule), self_(self), replica_(replica), journal_(journal), files_(files), taker_(taker) {
  journal_.follow({.quota_bytes = 0, .space_comes = true});
}

Bytes DiskKeeper::advance(Instant now, Host host) {
  watch_replica(now);
  if (!taker_.idle()) {
    follow_taker();
    return {};
  }
  idle_snapshots_ += taker_was_busy_ && !taker_.owes_snapshot() ? 1 : 0;
  Bytes record;
  const bool has_new_files = std::exchange(taker_was_busy_, false) || !usage_version_;
  const std::uint64_t version = journal_.usage_version();
  if (!has_new_files && (usage_version_ != version || host_ != host)) {
    if (const auto usage = journal_.usage(newest().record)) {
      record = review(now, host, *usage);
      is_measuring_ = false;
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
  if (!taker_.idle()) {
    return never;
  }
  return taker_was_busy_ ? Instant{} : is_measuring_ ? never : measures_at_;
}

void DiskKeeper::suspend() {
  decision_ = {.journal = {.segment_bytes = decision_.journal.segment_bytes,
                           .reusable_bytes_max = storage::unlimited_bytes}};
  exceeds_quota_ = false;
  usage_version_.reset();  // so advance() measures first
  journal_.follow(decision_.journal);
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
    work_ += footprint->work - std::min(footprint->work, footprint_.work);
    idle_snapshots_ = footprint->work == footprint_.work ? idle_snapshots_ : 0;
    footprint_ = *footprint;
    has_footprint_ = true;
  }
  if (const std::uint64_t next = journal_.next_record();
      std::exchange(next_record_, next) != next) {
    written_at_ = now;
    idle_snapshots_ = 0;
  }
}

/// The plan stays while the snapshot files change. Only the records that the snapshot covers may
/// take its space, since it can't end without them.
void DiskKeeper::follow_taker() {
  if (std::exchange(taker_was_busy_, true) || taker_.drops()) {
    return;
  }
  exceeds_quota_ = false;
  state_bytes_before_ = footprint_.state_bytes;
  work_ = replays_ = deferred_write_bytes_ = 0;
  decision_.journal.urgent_records = taker_.record();
  journal_.follow(decision_.journal);
}

Bytes DiskKeeper::review(Instant now, Host host, const storage::JournalUsage& usage) {
  using Step = DiskDecision::Step;
  host_ = host;
  decision_ = decide(rule_, facts(now, usage));
  storage::JournalPlan plan = decision_.journal;
  // If no snapshot can begin for a while, writes are refused at the quota. Otherwise they would
  // take its space, and the disk would stay full.
  const bool is_blocked =
      host == Host::lacks_role || (host == Host::ready && taker_.backs_off(now));
  if (is_blocked && decision_.step != Step::drop_snapshot) {
    plan.urgent_records = 0;
    plan.space_comes = plan.trims = false;
  }
  journal_.follow(plan);
  exceeds_quota_ = usage.segment_bytes > plan.quota_bytes;

  // A Replica that has put a snapshot off may hold other work back until it has taken one.
  const bool frees_space = decision_.step == Step::drop_snapshot || plan.trims ||
                           (decision_.step == Step::await_space && usage.spare_bytes > 0);
  const bool wants = decision_.step == Step::snapshot || (taker_.is_deferred() && !frees_space);
  taker_.want(wants && host == Host::ready);
  if (decision_.step == Step::drop_snapshot) {
    taker_.drop();
    follow_taker();
  }
  if (host != Host::ready) {
    return {};
  }
  idle_snapshots_ = usage.awaits_record ? std::min(idle_snapshots_, 1) : idle_snapshots_;
  return usage.awaits_record || (wants && next_record_ == newest().record) ? neutral_record()
                                                                           : Bytes{};
}

DiskFacts DiskKeeper::facts(Instant now, const storage::JournalUsage& usage) const {
  const JournalGrowth growth = taker_.growth();
  const storage::SnapshotFiles::Kept last = newest();
  const bool has_older = files_.kept().size() > 1 || (!files_.kept().empty() && usage.is_complete);
  const bool has_record = next_record_ > last.record || !replica_.neutral_record().empty();
  DiskFacts facts{.node = self_,
                  .state_bytes = has_footprint_ ? footprint_.state_bytes
                                                : std::max(last.bytes, growth.snapshot_bytes),
                  .unapplied_bytes = footprint_.unapplied_bytes,
                  .replay_bytes = growth.disk_bytes * (1 + replays_),
                  .replay_work = work_ * (1 + replays_),
                  .newest_snapshot_bytes = last.bytes,
                  .journal = usage,
                  .is_idle = now - written_at_ >= staggered(rule_.idle_after, self_),
                  .owes_snapshot = taker_.owes_snapshot(),
                  .can_snapshot = has_record && idle_snapshots_ < idle_snapshots_max,
                  .can_drop = (has_older || files_.has_old()) && taker_.may_drop(now),
                  .has_old_files = files_.has_old()};
  // The role that applies entries is dead. When it returns, they may all wait behind a gap.
  if (host_ == Host::lacks_role && has_footprint_ && !replica_.footprint()) {
    facts.unapplied_bytes = growth.disk_bytes;
  }
  if (has_footprint_ && state_bytes_before_) {
    facts.surplus_bytes =
        growth.snapshot_bytes - std::min(growth.snapshot_bytes, *state_bytes_before_);
  }
  for (const storage::SnapshotFiles::Kept& kept : files_.kept()) {
    facts.snapshot_bytes += kept.bytes;
  }
  return facts;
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
