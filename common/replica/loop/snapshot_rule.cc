#include "common/replica/loop/snapshot_rule.h"

#include <algorithm>
#include <bit>
#include <optional>

namespace kv::host {
namespace {

/// A larger state may take more work to replay. So snapshots take a fixed share of the time.
constexpr std::uint64_t replay_work_per_byte = 3;

std::uint64_t minus(std::uint64_t amount, std::uint64_t less) {
  return amount - std::min(amount, less);
}

/// The sizes in the comments are a server's.
class DiskDecider {
  using Step = DiskDecision::Step;

 public:
  DiskDecider(const SnapshotRule& rule, const DiskFacts& facts) : rule_(rule), facts_(facts) {}

  DiskDecision decide() const {
    const bool wants = facts_.can_snapshot && (is_due() || holds_too_much() || runs_short());
    if (const auto decision = wants && can_cycle() ? free_journal() : std::nullopt) {
      return *decision;
    }
    // The journal can't be freed. A snapshot still shortens a start, if it fits beside the reserve.
    if (facts_.can_snapshot && is_due() && available() >= next_snapshot() + 3 * least_) {
      return snapshot_within(next_snapshot());
    }
    // Writes need the space more than a start needs the snapshot.
    const bool gains = facts_.has_old_files || facts_.newest_snapshot_bytes >= least_ / 4;
    const bool drops =
        (wants || !can_cycle()) && available() < 2 * least_ && facts_.can_drop && gains;
    return decision_for(drops ? Step::drop_snapshot : Step::none);
  }

 private:
  // --- when ---

  std::uint64_t usual_interval() const { return std::max(least_, 2 * state_); }

  /// Unapplied entries are written again in each snapshot. So the interval grows by 16 MiB, limited
  /// to 2 to 8 times their size.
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

  /// The state has shrunk, or the replica has time to tidy up.
  bool holds_too_much() const {
    const std::uint64_t journal = facts_.is_idle ? usual_interval() : 3 * interval();
    return !only_fills() && facts_.snapshot_bytes + journal_.segment_bytes >
                                2 * next_snapshot() + journal + 2 * segment_bytes();
  }

  /// The rest of the journal's share takes the writes that come during the snapshots.
  bool runs_short() const {
    const bool is_short = journal_.segment_bytes > journal_share() / 2 ||
                          available() < two_snapshots() + journal_share() / 2 ||
                          journal_.is_refused_space;
    const bool has_garbage = journal_.segment_bytes > journal_.last_segment_bytes ||
                             journal_.last_segment_bytes > 2 * segment_bytes() ||
                             facts_.snapshot_bytes > 2 * next_snapshot() + segment_bytes();
    return is_short && has_garbage && !only_fills();
  }

  /// The journal holds little but live data, so snapshots would only add to it. From 256 MiB on we
  /// don't count on that, because release 0.4.0 takes its first snapshot there.
  bool only_fills() const {
    return journal_.is_complete &&
           journal_.written_bytes < std::min(state_ + state_ / 5, fixed_interval_);
  }

  // --- space ---

  std::uint64_t volume() const { return journal_.capacity_bytes + facts_.snapshot_bytes; }
  /// The free space, once all spares are gone.
  std::uint64_t available() const { return minus(journal_.capacity_bytes, journal_.segment_bytes); }
  /// The state's size is an estimate, and a snapshot has a head.
  std::uint64_t next_snapshot() const { return state_ + state_ / 32 + least_ / 64; }

  /// The space for the next two snapshots. The second one can use what the first one frees.
  std::uint64_t two_snapshots() const {
    const std::uint64_t freed =
        facts_.snapshot_bytes - facts_.newest_snapshot_bytes + journal_.bytes_before;
    return next_snapshot() + minus(next_snapshot(), freed);
  }

  /// The volume holds three snapshots, and a fourth that a peer may send through the journal. A
  /// tight volume does without the fourth, so that snapshots don't follow each other too closely.
  std::uint64_t journal_share() const {
    return std::max(minus(volume(), 4 * state_),
                    std::min({minus(volume(), 3 * state_), volume() / 3, 3 * fixed_interval_}));
  }

  /// True if the volume lets snapshots free the journal again and again, at a bearable cost.
  bool can_cycle() const {
    return journal_share() >= std::clamp(state_ / 4, least_, fixed_interval_);
  }

  /// Short segments are freed sooner. Long ones waste less at their ends, and need fewer syncs.
  std::uint64_t segment_bytes() const {
    if (only_fills() || !can_cycle()) {
      return 4 * least_;
    }
    const std::uint64_t bytes = std::min(std::max(least_, state_ / 4), journal_share() / 8);
    return std::clamp(std::bit_floor(bytes), least_ / 4, 2 * least_);
  }

  // --- how ---

  /// Returns the first step towards two snapshots, or nothing if they can't be made to fit.
  std::optional<DiskDecision> free_journal() const {
    const std::uint64_t short_segment = least_ / 16;  // for the records between the two
    if (available() >= two_snapshots() + short_segment) {
      DiskDecision decision = snapshot_within(two_snapshots() + journal_share() / 4);
      // A quarter of the share stays for urgent records. A journal near or beyond that limit may
      // still grow by an eighth of the share.
      const std::uint64_t share = journal_share();
      decision.journal.quota_bytes =
          std::min(decision.journal.quota_bytes,
                   std::max(share / 4 * 3, journal_.segment_bytes + share / 8));
      decision.journal.ends_long_segment = holds_too_much() || runs_short();
      return decision;
    }
    std::uint64_t trimmed = available() + journal_.trimmable_bytes;
    if (trimmed >= short_segment && journal_.last_segment_bytes > 4 * short_segment) {
      trimmed += journal_.last_unused_bytes;  // after a short segment has taken over
    }
    const bool fits_without_newest =
        trimmed + facts_.newest_snapshot_bytes >= 2 * (next_snapshot() + short_segment);
    if (facts_.can_drop && (facts_.has_old_files || fits_without_newest)) {
      return decision_for(Step::drop_snapshot);
    }
    if (trimmed < two_snapshots() + 2 * short_segment) {
      return std::nullopt;
    }
    DiskDecision decision = decision_for(Step::await_space);
    decision.journal.segment_bytes = decision.journal.reusable_bytes_max = 0;
    decision.journal.ends_long_segment = decision.journal.trims = true;
    return decision;
  }

  /// The journal leaves `bytes` of the volume alone.
  DiskDecision snapshot_within(std::uint64_t bytes) const {
    const bool fits =
        available() >= journal_.spare_bytes + next_snapshot() + facts_.unapplied_bytes;
    DiskDecision decision = decision_for(fits ? Step::snapshot : Step::await_space);
    decision.journal.quota_bytes =
        minus(journal_.capacity_bytes, bytes + 2 * facts_.unapplied_bytes);
    return decision;
  }

  DiskDecision decision_for(Step step) const {
    const std::uint64_t segment = segment_bytes();
    const std::uint64_t reusable = std::min(interval() + 2 * segment, journal_share() / 2);
    return {
        .step = step,
        .journal = {.segment_bytes = segment,
                    .reserve_bytes = least_,
                    .reusable_bytes_max = facts_.is_idle ? 0 : reusable - reusable % segment,
                    .space_comes = step != Step::none},
        .unapplied_bytes_max = can_cycle() ? std::max(least_, journal_share() / 8) : UINT64_MAX};
  }

  const SnapshotRule& rule_;
  const DiskFacts& facts_;
  const storage::JournalUsage& journal_ = facts_.journal;
  const std::uint64_t state_ = facts_.state_bytes;
  const std::uint64_t least_ = rule_.journal_bytes_least;  // 8 MiB
  const std::uint64_t fixed_interval_ = 32 * least_;       // that of release 0.4.0
};

}  // namespace

DiskDecision decide(const SnapshotRule& rule, const DiskFacts& facts) {
  return DiskDecider{rule, facts}.decide();
}

}  // namespace kv::host
