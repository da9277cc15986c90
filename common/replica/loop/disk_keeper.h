// Manages a replica's disk space according to the SnapshotRule. The keeper gathers the facts, calls
// decide(), and passes the decision on to the journal and the SnapshotTaker. It does no I/O itself.
#pragma once

#include <cstdint>
#include <optional>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/replica/loop/snapshot_rule.h"
#include "common/replica/loop/snapshot_taker.h"
#include "common/storage/journal.h"
#include "common/storage/snapshot_files.h"

namespace kv::host {

class DiskKeeper {
 public:
  /// Says whether the host allows a snapshot to begin, and if not, why.
  enum class Host : std::uint8_t {
    ready,
    /// The host is stopping or restarting a role, so all records must become durable first.
    awaits_records,
    lacks_role,  // a role is dead, and may stay dead for long
  };

  /// Construct the keeper before the journal recovers. All arguments except `rule` must outlive it.
  DiskKeeper(const SnapshotRule& rule, NodeId self, Replica& replica, storage::Journal& journal,
             storage::SnapshotFiles& files, SnapshotTaker& taker);

  /// Call it once a turn, before SnapshotTaker::advance(). If it returns a record, append that
  /// record to the journal between the two calls.
  Bytes advance(Instant now, Host host);
  /// Returns when advance() is due, unless the disk reports progress earlier.
  Instant due() const;
  /// Call this instead of advance() to stop managing the disk. Until the next advance(), the
  /// journal takes all the space that it needs, and keeps all its files.
  void suspend();

  /// Call it after a restarted role has replayed the journal. A replay counts like new records, so
  /// that repeated restarts lead to a snapshot.
  void count_replay() { ++replays_; }
  /// True if clients' writes must wait, so that the peers' writes need not be dropped.
  bool holds_writes() const {
    return decision_.holds_writes || footprint_.unapplied_bytes + footprint_.waiting_bytes >
                                         decision_.unapplied_bytes_max / 2;
  }
  /// Returns false if the host must drop this message from a peer, which is safe because networks
  /// drop messages too. Writes are dropped when they would take the space of the next snapshot.
  /// That can happen while they can't be applied, or while the Replica defers that snapshot.
  bool admit(Instant now, ByteView message);

  /// Returns the disk space that the replica needs. The result is 0 until the first decision.
  VolumeNeed need() const;

 private:
  /// The most snapshots that are taken without a new record. With ample space, two snapshots free
  /// the journal. A third is needed if the first began before a long segment ended.
  static constexpr int idle_snapshots_max = 3;

  Duration measure_interval() const;
  void watch_replica(Instant now);
  void watch_space(Instant now);
  void follow_taker();
  void end_task();
  void pace_journal();
  void send_plan_to_journal();
  void end_task_if_in_the_way(Host host);
  Bytes make_decision(Instant now, const storage::JournalUsage& usage);
  Bytes carry_out(Instant now, const storage::JournalUsage& usage);
  DiskFacts facts(Instant now, const storage::JournalUsage& usage) const;
  storage::SnapshotFiles::Kept newest_snapshot() const;
  std::uint64_t snapshot_bytes() const;
  bool is_idle(Instant now) const {
    return now - written_at_ >= staggered(rule_.idle_after, self_);
  }
  Bytes neutral_record();

  const SnapshotRule rule_;
  const NodeId self_;
  const Replica& replica_;
  storage::Journal& journal_;
  const storage::SnapshotFiles& files_;
  SnapshotTaker& taker_;

  Footprint footprint_;  // the last one that the Replica reported
  bool has_footprint_ = false;
  std::uint64_t written_at_footprint_ = 0;  // the journal's bytes_written() at that report
  DiskDecision decision_;
  Host host_ = Host::ready;                     // the host's state at the last decision
  std::optional<std::uint64_t> usage_version_;  // the journal's, after the last turn
  bool taker_was_busy_ = false;
  bool takes_snapshot_ = false;  // the taker's last task was a snapshot, not a drop or a trial
  bool is_measuring_ = false;    // a Journal::measure() has begun, and no decision has used it yet
  Instant measures_at_{};
  // At the last decision:
  std::uint64_t state_bytes_ = 0;
  std::uint64_t volume_bytes_ = 0;  // all files, and the free space
  std::uint64_t held_bytes_ = 0;    // the snapshots and segments
  QuotaFacts quota_;

  /// While writes wait for space: the time from which they are refused instead.
  Instant gives_up_at_ = never;
  bool has_given_up_ = false;

  // For pace_journal():
  std::uint64_t task_bytes_ = 0;      // the bytes that the taker's task will write or read
  std::uint64_t written_before_ = 0;  // the journal's bytes_written() when that task began

  // For admit():
  bool exceeds_quota_ = false;  // the journal is over its quota, and no snapshot has begun
  /// While writes are dropped: the pause between two writes that are let through. 0 if none is
  /// dropped.
  Duration drop_interval_{};
  std::uint64_t bytes_at_last_pass_ = 0;
  Instant admits_one_at_{};

  std::optional<std::uint64_t> next_record_;  // the journal's next_record() after the last turn
  Instant written_at_{};                      // when the Replica last made a record
  int idle_snapshots_ = 0;                    // snapshots taken since `written_at_`

  // Since the last snapshot began:
  std::optional<std::uint64_t> state_bytes_before_;
  std::uint64_t work_ = 0;
  std::uint64_t replays_ = 0;
  std::uint64_t deferred_write_bytes_ = 0;  // see admit()
};

}  // namespace kv::host
