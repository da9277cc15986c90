// Decides when a snapshot is due, and how snapshots and journal share the volume, so that a
// replica's disk use stays proportional to the size of its state (its data). The rule is a pure
// function, and DiskKeeper carries out its decisions.
//
// 1. A replica needs its newest snapshot, and the journal after it. Older files are a *spare copy*.
// 2. When space runs short, the replica removes the spare copy: see SnapshotWriter::drop().
// 3. The journal leaves space for the next snapshot, if the volume can hold two snapshots.
// 4. A replica believes the size that its disk reports. But the state can grow at once, when a
//    snapshot arrives from a peer or waiting entries are applied. So for writes that it can't apply
//    yet, the replica relies only on the *planned size* (volume_bytes_enough()) or on half of the
//    volume, whichever is larger.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/storage/journal_plan.h"

namespace kv::host {

/// The defaults are those of a real server. The simulator scales them down.
struct SnapshotRule {
  /// A snapshot is due when the journal has grown by twice the state's size, and by at least this
  /// many bytes. All other sizes of the rule are multiples or fractions of this size.
  std::uint64_t journal_bytes_min = std::uint64_t{8} * 1024 * 1024;
  /// A snapshot is also due when a replay of the journal would take this many units of
  /// Footprint::work. The default takes about 2 s to replay. A larger state raises this threshold.
  std::uint64_t work_min = 600'000'000;
  /// If the replica writes no record for this long, it frees the disk space that it does not need.
  Duration idle_after = std::chrono::seconds{10};

  bool is_valid() const {
    return journal_bytes_min >= 1 << 16 && journal_bytes_min <= std::uint64_t{1} << 40 &&
           work_min > 0 && idle_after >= std::chrono::milliseconds{1};
  }

  // The next three functions implement the formulas in docs/operations/capacity.md.

  /// Returns the volume size on which a replica can accept writes indefinitely, if its state never
  /// exceeds `state_bytes`. `request_bytes` is the longest write. It counts because snapshots also
  /// hold the writes that are in flight.
  std::uint64_t volume_bytes_enough(std::uint64_t state_bytes, std::uint64_t request_bytes) const {
    return 4 * state_bytes + 11 * std::max(journal_bytes_min, 8 * request_bytes);
  }
  /// Returns the most disk space that the files take at any moment. `late_bytes` is the most that
  /// the journal has grown while one snapshot was being written, or could not begin.
  std::uint64_t busy_bytes_max(std::uint64_t state_bytes, std::uint64_t request_bytes,
                               std::uint64_t late_bytes) const {
    return 8 * state_bytes + 25 * std::max(journal_bytes_min, 8 * request_bytes) / 2 +
           4 * late_bytes;
  }
  /// Returns the most disk space that the files of an idle replica take.
  std::uint64_t idle_bytes_max(std::uint64_t state_bytes) const {
    return 6 * state_bytes + 6 * journal_bytes_min;
  }
};

/// Returns `amount - less`, or 0 if that would be negative.
inline std::uint64_t minus(std::uint64_t amount, std::uint64_t less) {
  return amount - std::min(amount, less);
}

/// Makes a threshold 5 to 25 % higher, depending on the node's number, so that the replicas don't
/// all reach it at once.
template <typename Amount>
Amount staggered(Amount threshold, NodeId node) {
  return threshold + threshold / 20 * (1 + node.value % 5);
}

/// The input of decide(). The facts are gathered while no snapshot is being written.
struct DiskFacts {
  NodeId node;
  std::uint64_t state_bytes = 0;      // the size of the Replica's data: see Footprint
  std::uint64_t unapplied_bytes = 0;  // the size of the log entries that are not applied yet
  /// By how much the last snapshot was larger than the state that it stored.
  std::uint64_t surplus_bytes = 0;
  std::uint64_t replay_bytes = 0;  // the bytes of journal since the last snapshot
  std::uint64_t replay_work = 0;
  std::uint64_t snapshot_bytes = 0;  // the total size of all snapshot files
  std::uint64_t newest_snapshot_bytes = 0;
  /// The journal's sizes; its `bytes_before` is the part before the newest snapshot.
  storage::JournalUsage journal;
  std::uint64_t refused_snapshots = 0;  // how many in a row have failed for lack of space
  bool is_deferred = false;             // the Replica has declined to begin a snapshot for now
  bool is_idle = false;
  bool owes_snapshot = false;  // the last snapshot failed, was deferred, or is damaged
  bool can_snapshot = true;    // a new snapshot would cover more records than the newest
  bool can_drop = false;       // the older snapshot and journal may be removed now
  bool has_old_files = false;  // a damaged or surplus snapshot file takes space
};

struct DiskDecision {
  enum class Step : std::uint8_t {
    none,
    await_space,  // a snapshot is due, but fits only after the journal has freed space
    snapshot,
    drop_snapshot,  // remove the spare copy: the older snapshot and its part of the journal
  };

  Step step = Step::none;
  storage::JournalPlan journal;
  /// If the stored but unapplied log entries exceed this size, the next snapshots might not fit on
  /// the disk.
  std::uint64_t unapplied_bytes_max = UINT64_MAX;
  bool holds_writes = false;  // clients' writes must wait
  /// The journal is beyond its limit, and the snapshot that frees it can't begin yet. More writes
  /// from peers would take that snapshot's space, and the disk would stay full.
  bool drops_peer_writes = false;
  /// While the step runs, the journal's quota is `step_quota_bytes`, and the journal spreads
  /// `paced_bytes` of writes over the step's duration.
  std::uint64_t step_quota_bytes = 0;
  std::uint64_t paced_bytes = storage::unlimited_bytes;
  /// Begin a new segment together with the snapshot, so that the snapshot frees the whole journal
  /// before it.
  bool begins_segment = false;
  bool gives_way = false;          // abandon the step if the disk refuses space to the journal
  std::uint64_t needed_bytes = 0;  // the volume size that is enough to accept writes indefinitely
};

DiskDecision decide(const SnapshotRule& rule, const DiskFacts& facts);

}  // namespace kv::host
