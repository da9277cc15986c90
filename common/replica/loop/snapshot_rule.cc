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
    if (facts_.lacks_role && fills_sure_share() && trial_may_help()) {
      return trial();
    }
    if (!facts_.can_snapshot || !(is_due() || files_are_too_large() || fills_its_share())) {
      return decision_for(Step::none);
    }
    const std::uint64_t bytes = next_ + minus(journal_.pending_bytes, journal_.last_unused_bytes);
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
  /// any time, and this replica's next one.
  bool is_space_short() const {
    const std::uint64_t sure_free = minus(proven_, needed_ + spare_copy_);
    const std::uint64_t free = quota_.cautious_snapshots > 0 ? std::min(free_, sure_free) : free_;
    return quota_.refuses || free < 2 * (next_ + least_);
  }

  /// True if a snapshot of this size fits on the disk now. Once the disk has refused space, the
  /// journal's spare files must also be small. If the journal itself is being refused space, the
  /// snapshot fits only when those files are gone.
  bool fits(std::uint64_t snapshot_bytes) const {
    const std::uint64_t spares_max = journal_.is_refused_space ? 0 : sure_rest_ / 2;
    return free_ >= snapshot_bytes + journal_.spare_bytes &&
           (!quota_.refuses || journal_.spare_bytes <= spares_max);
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
        std::min(rule_.work_least, UINT64_MAX / 2) + replay_work_per_byte * state_;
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
  /// writes that arrive meanwhile.
  bool fills_its_share() const {
    const bool is_cramped = quota_.refuses && tail_ > journal_.last_segment_bytes;
    return tail_ > usable_ / 3 || fills_sure_share() || is_cramped;
  }
  /// True if the journal is close to `sure_share_`, the size that is safe even under an unknown
  /// disk quota. The safety margin does not grow with that size, so on an ample disk the snapshots
  /// soon reach their usual interval.
  bool fills_sure_share() const { return tail_ + (sure_next_ + 5 * least_) / 4 > sure_share_; }

  /// True while the store is only being filled. Almost nothing in the journal has been overwritten
  /// then, so a snapshot would free little space. From 256 MiB of journal on, the result is false.
  bool is_only_filling() const {
    return journal_.is_complete &&
           journal_.written_bytes < std::min(state_ + state_ / 5, 32 * least_);
  }

  /// True if the Replica is probably storing a snapshot from a peer, which is the usual reason to
  /// defer a local one. The peer's snapshot may be far larger than the local state, so the state's
  /// size says nothing about the space that will be needed.
  bool stores_peer_snapshot() const { return facts_.is_deferred && !quota_.refuses_again; }

  /// True if the journal must stay strictly within its quota until the next snapshot has begun.
  /// That is needed on a volume that is smaller than the recommended size (volume_bytes_enough()),
  /// once the files have grown too large. With more records, the next snapshot might not fit even
  /// after the operator has enlarged the volume to that size.
  bool must_await_planned_size() const {
    const std::uint64_t planned = rule_.volume_bytes_enough(state_, 0);
    return needed_ + spare_copy_ + free_ + least_ / 8 < planned &&
           needed_ + next_ + 7 * least_ > planned;
  }

  // --- how the space is shared ---

  /// Chooses the length of new journal segments. Short segments can be deleted sooner. Long
  /// segments waste less space at their ends, and need fewer syncs.
  std::uint64_t segment_bytes() const {
    const std::uint64_t ample =
        is_only_filling() ? 4 * least_
                          : std::clamp(std::min(state_ / 4, sure_share_ / 8), least_, 2 * least_);
    return std::bit_floor(std::clamp(usable_ / 8, least_ / 8, ample));
  }

  DiskDecision decision_for(Step step) const {
    const std::uint64_t segment = segment_bytes();
    const std::uint64_t reusable = quota_.refuses ? segment : interval() + 2 * segment;
    const std::uint64_t sure_usable = minus(proven_, facts_.newest_snapshot_bytes + next_);
    const std::uint64_t quota =
        journal_.bytes_before +
        (stores_peer_snapshot() ? usable_ / 2 : std::min(usable_ / 2, sure_share_));
    return {
        .step = step,
        .journal = {.segment_bytes = segment,
                    .reserve_bytes = least_,
                    .reusable_bytes_max = facts_.is_idle ? 0 : reusable - reusable % segment,
                    .quota_bytes = std::min(quota, minus(journal_.capacity_bytes, next_)),
                    .space_comes = !quota_.refuses_again},
        .unapplied_bytes_max = std::max(least_, minus(std::min(usable_, sure_usable), state_) / 8),
        .holds_writes = stores_peer_snapshot() && tail_ > sure_share_,
        .needed_bytes =
            std::max(rule_.volume_bytes_enough(state_, 0), needed_ + next_ + 2 * least_)};
  }

  /// Plans a step that needs `bytes` of the free space. While the step runs, the journal may take
  /// half of the remaining space.
  DiskDecision task(Step step, std::uint64_t bytes) const {
    DiskDecision decision = decision_for(step);
    // After two snapshots in a row have failed for lack of space, the journal must stay within
    // `sure_share_`, the size that is safe under a disk quota. Otherwise each failed snapshot would
    // leave less space for the next attempt.
    const std::uint64_t sure_rest =
        quota_.refuses_again ? std::min(sure_rest_, minus(sure_share_, tail_)) : sure_rest_;
    const std::uint64_t rest = std::min(minus(free_, bytes), sure_rest);
    decision.step_quota_bytes = journal_.segment_bytes + rest / 2;
    const std::uint64_t rest_before = stores_peer_snapshot() ? minus(free_, bytes) : rest;
    decision.journal.quota_bytes =
        std::min(decision.journal.quota_bytes, journal_.segment_bytes + rest_before / 2);
    decision.paced_bytes = (rest + journal_.last_unused_bytes) / 3;
    return decision;
  }

  /// Plans a trial, which writes a file of zeros to test how much space there really is. While a
  /// role is dead, no snapshot frees the journal or proves that there is more space. Without a
  /// trial, the replica would have to guess. Its journal would either stop although the disk has
  /// ample space, or fill a disk quota so that no snapshot ever fits again.
  DiskDecision trial() const {
    DiskDecision decision = decision_for(Step::try_space);
    decision.trial_bytes = trial_bytes();
    decision.gives_way = true;
    if (!quota_.refuses) {  // let writes continue, unless space was refused before
      decision.step_quota_bytes = std::min(journal_.segment_bytes + applied_ / 4 + 2 * least_,
                                           journal_.bytes_before + usable_ / 2);
    }
    return decision;
  }

  /// Returns the size of the file of zeros that a trial writes to test for free space. A trial that
  /// succeeds doubles `sure_share_`, the size to which the journal may safely grow. A trial leaves
  /// at least half of the free space to other programs.
  std::uint64_t trial_bytes() const {
    return std::min(minus(sure_reserve_ + tail_, spare_copy_), free_ / 2);
  }
  bool trial_may_help() const {
    return sure_share_ < usable_ / 2 && needed_ + spare_copy_ + trial_bytes() > proven_;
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
  const QuotaFacts& quota_ = facts_.quota;
  const std::uint64_t least_ = rule_.journal_bytes_least;  // 8 MiB
  const std::uint64_t short_segment_ = least_ / 16;
  const std::uint64_t state_ = facts_.state_bytes;
  /// The size of the next snapshot, without and with the unapplied entries. Both include a margin,
  /// because the state's size is an estimate.
  const std::uint64_t applied_ = state_ + state_ / 32 + least_ / 64;
  const std::uint64_t next_ = applied_ + facts_.unapplied_bytes;
  /// The size of the journal after the newest snapshot.
  const std::uint64_t tail_ = journal_.segment_bytes - journal_.bytes_before;
  // The volume consists of three parts: the files that a restart needs, older files that are kept
  // as a spare copy, and free space. Journal segments that are allocated but unused count as free.
  const std::uint64_t needed_ = facts_.newest_snapshot_bytes + tail_;
  const std::uint64_t spare_copy_ = facts_.snapshot_bytes + journal_.segment_bytes - needed_;
  const std::uint64_t free_ = minus(journal_.capacity_bytes, journal_.segment_bytes);
  /// The part of the volume that is left beside the newest snapshot and the next one.
  const std::uint64_t usable_ = minus(tail_ + spare_copy_ + free_, next_);

  // The sizes above are derived from the reported free space. The following sizes are called
  // *sure*, because they are safe even under a disk quota that the reported free space does not
  // show.

  const std::uint64_t sure_next_ = applied_ + facts_.missed_bytes.value_or(facts_.unapplied_bytes);
  /// The space for a snapshot from a peer and the next local one, including the unused ends of
  /// their segments.
  const std::uint64_t sure_reserve_ = 2 * sure_next_ + 6 * least_;
  const std::uint64_t proven_ = std::max(rule_.volume_bytes_enough(state_, 0), quota_.proven_bytes);
  /// True if the spare copy (the older snapshot and journal) is large enough to replace
  /// `sure_reserve_`. The replica can remove that copy when the disk runs out of space, so the
  /// journal needs no limit that guards against a quota.
  const bool spare_copy_is_reserve_ = spare_copy_ > 5 * sure_next_ / 2 + 2 * least_ &&
                                      !quota_.refuses && quota_.cautious_snapshots == 0;
  const std::uint64_t sure_ = spare_copy_is_reserve_ ? storage::unlimited_bytes : proven_;
  const std::uint64_t sure_left_ = minus(sure_, facts_.newest_snapshot_bytes);
  /// The size limit of the journal after the newest snapshot. Under a disk quota, the journal may
  /// grow at least as far as it could on a volume of the quota's size.
  const std::uint64_t sure_share_ =
      std::max(minus(sure_left_, sure_reserve_), minus(sure_left_, sure_next_) / 2);
  /// The space that is free while the next snapshot is written, after the spare copy is removed.
  const std::uint64_t sure_rest_ = minus(sure_, needed_ + next_);
};

}  // namespace

DiskDecision decide(const SnapshotRule& rule, const DiskFacts& facts) {
  return DiskDecider{rule, facts}.decide();
}

}  // namespace kv::host
