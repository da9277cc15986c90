// The rule by which a replica's disk follows the size of its state: when a snapshot is due, and
// how snapshots and journal share the volume. It is a pure function. DiskKeeper carries it out.
//
// 1. A replica needs its newest snapshot, and the journal after it. Older files are a *spare copy*.
// 2. When space runs short, the spare copy goes: see SnapshotWriter::drop().
// 3. The journal leaves space for the next snapshot, wherever the volume can hold two.
// 4. The free space does not show a quota. So for rule 3, a replica relies only on the planned
// size,
//    or on the most that its files have taken. It uses the space beyond until the disk refuses.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/storage/journal_plan.h"

namespace kv::host {

/// The defaults are a server's. The simulator scales them down.
struct SnapshotRule {
  /// A snapshot is due after twice the state's size in journal, and at least so much. All other
  /// sizes of the rule are multiples or fractions of it.
  std::uint64_t journal_bytes_least = std::uint64_t{8} * 1024 * 1024;
  /// It is also due after so much Footprint::work, about 2 s, and more for a larger state.
  std::uint64_t work_least = 600'000'000;
  /// After this time without a record, the replica gives back the space that it does not need.
  Duration idle_after = std::chrono::seconds{10};

  bool is_valid() const {
    return journal_bytes_least >= 1 << 16 && journal_bytes_least <= std::uint64_t{1} << 40 &&
           work_least > 0 && idle_after >= std::chrono::milliseconds{1};
  }

  // The formulas of docs/operations/capacity.md.

  /// On a volume of this size, a state that never exceeds `state_bytes` can be written for ever.
  /// `request_bytes` is the longest write. Snapshots also hold the writes that are under way.
  std::uint64_t volume_bytes_enough(std::uint64_t state_bytes, std::uint64_t request_bytes) const {
    return 4 * state_bytes + 11 * std::max(journal_bytes_least, 8 * request_bytes);
  }
  /// The most that the files take at any moment. `late_bytes` is the most that the journal has
  /// grown while one snapshot was being written, or could not begin.
  std::uint64_t busy_bytes_max(std::uint64_t state_bytes, std::uint64_t request_bytes,
                               std::uint64_t late_bytes) const {
    return 8 * state_bytes + 25 * std::max(journal_bytes_least, 8 * request_bytes) / 2 +
           4 * late_bytes;
  }
  /// The most that the files of an idle replica take.
  std::uint64_t idle_bytes_max(std::uint64_t state_bytes) const {
    return 6 * state_bytes + 6 * journal_bytes_least;
  }
};

/// Subtracts down to 0.
inline std::uint64_t minus(std::uint64_t amount, std::uint64_t less) {
  return amount - std::min(amount, less);
}

/// Makes a threshold 5 to 25 % higher, so that the replicas don't all reach it at once.
template <typename Amount>
Amount staggered(Amount threshold, NodeId node) {
  return threshold + threshold / 20 * (1 + node.value % 5);
}

/// What a replica's own files have shown of a quota.
struct QuotaFacts {
  std::uint64_t proven_bytes = 0;  // the files have taken so much at one time
  bool refuses = false;        // the disk has no space for the journal, or for the last snapshot
  bool refuses_again = false;  // it had none for the last two snapshots
  /// After a refusal, the files keep within `proven_bytes` for so many snapshots.
  int cautious_snapshots = 0;
};

/// What the rule needs to know. No snapshot is being written.
struct DiskFacts {
  NodeId node;
  std::uint64_t state_bytes = 0;      // see Footprint
  std::uint64_t unapplied_bytes = 0;  // see Footprint
  std::uint64_t surplus_bytes = 0;    // what the last snapshot had beyond its state
  std::uint64_t replay_bytes = 0;     // the journal since the last snapshot
  std::uint64_t replay_work = 0;
  std::uint64_t snapshot_bytes = 0;  // of all snapshot files
  std::uint64_t newest_snapshot_bytes = 0;
  storage::JournalUsage journal;  // its `bytes_before` refers to the newest snapshot
  QuotaFacts quota{};
  /// How much the journal has grown since the role that applies entries died, if it is dead.
  std::optional<std::uint64_t> missed_bytes{};
  bool is_deferred = false;  // the Replica puts its snapshot off
  bool lacks_role = false;   // no snapshot can begin until a dead role returns
  bool is_idle = false;
  bool owes_snapshot = false;  // the last one failed, was put off, or is damaged
  bool can_snapshot = true;    // a new one would cover more records than the newest
  bool can_drop = false;       // see SnapshotWriter::drop()
  bool has_old_files = false;  // see SnapshotFiles::has_old()
};

struct DiskDecision {
  enum class Step : std::uint8_t {
    none,
    await_space,  // a snapshot is due, and fits once the journal has followed its plan
    snapshot,
    drop_snapshot,  // the spare copy
    try_space,      // see SnapshotTaker::begin_trial()
  };

  Step step = Step::none;
  storage::JournalPlan journal;
  std::uint64_t unapplied_bytes_max = UINT64_MAX;  // with more, the next snapshots might not fit
  bool holds_writes = false;                       // clients' writes must wait
  /// Once the step has begun, the journal has this quota, and spreads so many bytes over its time.
  std::uint64_t step_quota_bytes = 0;
  std::uint64_t paced_bytes = storage::unlimited_bytes;
  bool begins_segment = false;     // with the snapshot, so that it frees all the journal before it
  bool gives_way = false;          // the step is abandoned if the disk refuses space to the journal
  std::uint64_t trial_bytes = 0;   // for `try_space`
  std::uint64_t needed_bytes = 0;  // a volume of this size takes writes for ever
};

DiskDecision decide(const SnapshotRule& rule, const DiskFacts& facts);

}  // namespace kv::host
