#include "common/replica/loop/snapshot_rule.h"

#include <algorithm>
#include <bit>

namespace kv::host {
namespace {

/// A snapshot is due when replaying the journal would take too much work. That threshold rises by
/// this amount for each byte of state. So writing snapshots takes a fixed share of the time,
/// whatever the state's size.
constexpr std::uint64_t replay_work_per_byte = 3;

/// Computes one DiskDecision. The sizes in the comments assume the default SnapshotRule.
class DiskDecider {
  using Step = DiskDecision::Step;

 public:
  DiskDecider(const SnapshotRule& rule, const DiskFacts& facts) : rule_(rule), facts_(facts) {}

  DiskDecision decide() const {
    if (is_space_short() && facts_.can_drop && (spare_copy_ > 0 || facts_.has_old_files)) {
      return task(Step::drop_snapshot, minus(next_, spare_copy_));
    }
    if (free_ < applied_ + short_segment_ || needed_ + free_ < 2 * applied_ + least_) {
      return without_snapshots();
    }
    if (!facts_.can_snapshot || !(is_due() || files_are_too_large() || fills_its_share())) {
      return decision_for(Step::none);
    }
    const std::uint64_t bytes = next_ + queued_;
    DiskDecision decision = task(fits(bytes) ? Step::snapshot : Step::await_space, bytes);
    decision.gives_way = spare_copy_ > 0 && facts_.can_drop;
    decision.begins_segment = fills_its_share();
    decision.journal.ends_long_segment = files_are_too_large() || fills_its_share();
    decision.journal.urgent_records = must_await_planned_size() ? 0 : UINT64_MAX;
    return decision;
  }

 private:
  // --- when a snapshot is due ---

  /// True if the free space may be too small for two more snapshots: one that a peer may send at
  /// any time, and this replica's next one. The records that wait for the disk need space first, up
  /// to twice their size.
  bool is_space_short() const {
    return is_refused_ || free_ < 2 * (next_ + least_ + journal_.pending_bytes);
  }

  /// True if a snapshot of this size fits on the disk now. If the disk refuses space to the
  /// journal, the snapshot fits only when the journal's spare files are gone.
  bool fits(std::uint64_t snapshot_bytes) const {
    return free_ >= snapshot_bytes + journal_.spare_bytes &&
           (!journal_.is_refused_space || journal_.spare_bytes == 0);
  }

  std::uint64_t usual_interval() const { return std::max(least_, 2 * state_); }

  /// Returns the bytes of journal between two snapshots. Each snapshot must also store the log
  /// entries that are not applied yet. That makes snapshots more costly, so they are taken less
  /// often: the interval grows by 16 MiB. This addition is kept between 2 and 8 times the size of
  /// those entries.
  std::uint64_t interval() const {
    return staggered(usual_interval(), facts_.node) +
           std::clamp(2 * least_, 2 * facts_.surplus_bytes, 8 * facts_.surplus_bytes);
  }

  bool is_due() const {
    const std::uint64_t work_max =
        std::min(rule_.work_min, UINT64_MAX / 2) + replay_work_per_byte * state_;
    return facts_.owes_snapshot || facts_.replay_bytes >= interval() ||
           facts_.replay_work >= staggered(work_max, facts_.node);
  }

  /// True if the files are larger than the state justifies. That happens when the state has shrunk,
  /// or when the replica is idle, because a lower limit applies then.
  bool files_are_too_large() const {
    const std::uint64_t journal = facts_.is_idle ? usual_interval() : 3 * interval();
    return !is_only_filling() &&
           needed_ + spare_copy_ > 2 * applied_ + journal + 2 * segment_bytes();
  }

  /// True if the journal has used up its share of the disk. The share is a third of the space that
  /// the newest and the next snapshot leave. The rest is for a snapshot from a peer, and for the
  /// writes that arrive meanwhile. If little space is left, the share ends sooner, so that a burst
  /// of writes still fits below the journal's limit.
  bool fills_its_share() const {
    const std::uint64_t margin = (next_ + 5 * least_) / 4;
    return tail_ > usable_ / 3 || tail_ + margin > tail_max_ ||
           (is_refused_ && tail_ > journal_.last_segment_bytes);
  }

  /// True while the store is only being filled. Almost nothing in the journal has been overwritten
  /// then, so a snapshot would free little space. From 256 MiB of journal on, the result is false.
  bool is_only_filling() const {
    return journal_.is_complete &&
           journal_.written_bytes < std::min(state_ + state_ / 5, 32 * least_);
  }

  /// True if the Replica is probably storing a snapshot from a peer, which is the usual reason to
  /// defer a local one. The peer's snapshot may be far larger than the local state, so the state's
  /// size says nothing about the space that will be needed.
  bool stores_peer_snapshot() const { return facts_.is_deferred && !is_refused_again_; }

  /// True if the journal must stay strictly within its quota until the next snapshot has begun.
  /// That is needed on a volume that is smaller than the recommended size (volume_bytes_enough()),
  /// once the files have grown too large. With more records, the next snapshot might not fit even
  /// after the operator has enlarged the volume to that size.
  bool must_await_planned_size() const {
    return volume_ + least_ / 8 < planned_ && needed_ + next_ + 7 * least_ > planned_;
  }

  // --- how the space is shared ---

  /// Chooses the length of new journal segments. Short segments can be deleted sooner. Long
  /// segments waste less space at their ends, and need fewer syncs. The shortest segment has 1,280
  /// KiB, because it may be the whole reserve, which must hold a value of 1 MiB with its headers.
  std::uint64_t segment_bytes() const {
    const std::uint64_t ample =
        is_only_filling() ? 4 * least_ : std::clamp(state_ / 4, least_, 2 * least_);
    return std::max(std::bit_floor(std::min(usable_ / 8, ample)), least_ / 32 * 5);
  }

  DiskDecision decision_for(Step step) const {
    const std::uint64_t segment = segment_bytes();
    const std::uint64_t reusable = is_refused_ ? segment : interval() + 2 * segment;
    const std::uint64_t quota = journal_.bytes_before + tail_max_;
    return {.step = step,
            .journal = {.segment_bytes = segment,
                        .reserve_bytes = least_,
                        .reusable_bytes_max = facts_.is_idle ? 0 : reusable - reusable % segment,
                        .quota_bytes = std::min(quota, minus(journal_.capacity_bytes, next_)),
                        .space_comes = !is_refused_again_},
            .unapplied_bytes_max = std::max(least_, minus(relied_usable_, state_) / 8),
            .holds_writes = stores_peer_snapshot() && tail_ > relied_usable_ / 2,
            .needed_bytes = std::max(planned_, needed_ + next_ + 2 * least_)};
  }

  /// Plans a step that needs `bytes` of the free space. While the step runs, the journal may take
  /// half of the remaining space.
  DiskDecision task(Step step, std::uint64_t bytes) const {
    DiskDecision decision = decision_for(step);
    const std::uint64_t rest =
        std::min(minus(free_, bytes), is_refused_again_ ? minus(tail_max_, tail_) : free_);
    decision.step_quota_bytes = journal_.segment_bytes + rest / 2;
    decision.journal.quota_bytes =
        std::min(decision.journal.quota_bytes, decision.step_quota_bytes);
    decision.drops_peer_writes = step != Step::snapshot && tail_ + queued_ > tail_max_;
    decision.paced_bytes = (rest + journal_.last_unused_bytes) / 3;
    return decision;
  }

  /// Decides for a volume on which no snapshot fits. The journal may keep growing, but only up to a
  /// limit. That limit ensures that a snapshot fits, and frees the journal, once the operator has
  /// enlarged the volume to volume_bytes_enough().
  DiskDecision without_snapshots() const {
    DiskDecision decision = decision_for(Step::none);
    storage::JournalPlan& plan = decision.journal;
    // The unused end of the last segment can be freed too, once a new short segment takes the
    // writes.
    std::uint64_t trimmed = free_ + journal_.trimmable_bytes;
    if (trimmed >= short_segment_ && journal_.last_segment_bytes > 4 * short_segment_) {
      trimmed += journal_.last_unused_bytes;
    }
    if (needed_ >= 3 * state_ + least_ && trimmed >= next_ + 2 * short_segment_) {
      decision.step = Step::await_space;
      plan = {.segment_bytes = 0, .space_comes = true, .ends_long_segment = true, .trims = true};
    } else {
      plan = {.segment_bytes = 4 * least_,
              .reserve_bytes = least_ / 2,
              .quota_bytes = minus(2 * state_ + 4 * least_, facts_.snapshot_bytes)};
    }
    return decision;
  }

  const SnapshotRule& rule_;
  const DiskFacts& facts_;
  const storage::JournalUsage& journal_ = facts_.journal;
  const bool is_refused_ = journal_.is_refused_space || facts_.refused_snapshots > 0;
  const bool is_refused_again_ = facts_.refused_snapshots > 1;
  const std::uint64_t least_ = rule_.journal_bytes_min;  // 8 MiB
  const std::uint64_t short_segment_ = least_ / 16;
  const std::uint64_t state_ = facts_.state_bytes;
  /// The size of the next snapshot, without and with the unapplied entries. Both include a margin,
  /// because the state's size is an estimate.
  const std::uint64_t applied_ = state_ + state_ / 32 + least_ / 64;
  const std::uint64_t next_ = applied_ + facts_.unapplied_bytes;
  /// The size of the journal after the newest snapshot.
  const std::uint64_t tail_ = journal_.segment_bytes - journal_.bytes_before;
  /// The records that wait for the disk, as far as they need new segments.
  const std::uint64_t queued_ = minus(journal_.pending_bytes, journal_.last_unused_bytes);
  // The volume consists of three parts: the files that a restart needs, older files that are kept
  // as a spare copy, and free space. Journal segments that are allocated but unused count as free.
  const std::uint64_t needed_ = facts_.newest_snapshot_bytes + tail_;
  const std::uint64_t spare_copy_ = facts_.snapshot_bytes + journal_.segment_bytes - needed_;
  const std::uint64_t free_ = minus(journal_.capacity_bytes, journal_.segment_bytes);
  const std::uint64_t volume_ = needed_ + spare_copy_ + free_;
  const std::uint64_t planned_ = rule_.volume_bytes_enough(state_, 0);
  /// The part of the volume that is left beside the newest snapshot and the next one.
  const std::uint64_t usable_ = minus(volume_, facts_.newest_snapshot_bytes + next_);
  /// The size that the replica relies on: see rule 4 in the header. If the disk keeps refusing
  /// snapshots, the size that it reports is wrong.
  const std::uint64_t relied_ = is_refused_again_ ? planned_ : std::max(planned_, volume_ / 2);
  const std::uint64_t relied_usable_ =
      std::min(usable_, minus(relied_, facts_.newest_snapshot_bytes + next_));
  /// The limit of `tail_`. While the disk refuses snapshots, the limit is lower. Otherwise the
  /// journal would take the space that the operator adds for the next attempt.
  const std::uint64_t tail_max_ = (is_refused_again_ ? relied_usable_ : usable_) / 2;
};

}  // namespace

DiskDecision decide(const SnapshotRule& rule, const DiskFacts& facts) {
  return DiskDecider{rule, facts}.decide();
}

}  // namespace kv::host
