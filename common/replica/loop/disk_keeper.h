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
#include "common/replica/loop/write_trickle.h"
#include "common/storage/journal.h"
#include "common/storage/snapshot_files.h"

namespace kv::host {

class DiskKeeper {
 public:
  /// The host's state. A snapshot may begin only in the state `ready`. The other values name the
  /// obstacle.
  enum class Host : std::uint8_t {
    ready,
    /// The host is stopping or restarting a role, so all records must become durable first.
    awaits_records,
    lacks_role,  // a role of the Replica has crashed, and may stay down for a long time
  };

  /// Construct the keeper before the journal recovers. All arguments except `rule` must outlive it.
  DiskKeeper(const SnapshotRule& rule, NodeId self, Replica& replica, storage::Journal& journal,
             storage::SnapshotFiles& files, SnapshotTaker& taker);

  /// Decides whether to take a snapshot or to free space. Call it once in each turn of the host's
  /// loop, before SnapshotTaker::advance(). If it returns a record, append that record to the
  /// journal between the two calls.
  Bytes advance(Instant now, Host host);
  /// Returns the time at which advance() must next be called. Call it earlier if the disk reports
  /// progress.
  Instant due() const;
  /// Call this instead of advance() to stop managing the disk. Until the next advance(), the
  /// journal takes all the space that it needs, and keeps all its files.
  void suspend();

  /// Call it after a restarted role has replayed the journal. The replayed records count toward the
  /// next snapshot like new records, so repeated restarts trigger a snapshot, which shortens later
  /// replays.
  void count_replay() { ++replays_; }
  /// True if clients' writes must wait because disk space is short. The remaining space is then
  /// left for the writes that peers send, which admit() would otherwise have to drop.
  bool holds_writes() const {
    return decision_.holds_writes || footprint_.unapplied_bytes + footprint_.waiting_bytes >
                                         decision_.unapplied_bytes_max / 2;
  }
  /// Returns false if the host must drop this message from a peer, which is safe because networks
  /// drop messages too. Writes are dropped when they would take the space of the next snapshot.
  /// That can happen while they can't be applied, or while the Replica defers that snapshot.
  bool admit(Instant now, ByteView message);

  /// Returns the disk space that the replica needs. The result is 0 until advance() has first
  /// called decide().
  VolumeNeed need() const;

 private:
  /// The most snapshots in a row that are taken while no new record is written. An idle replica
  /// takes them only to free its old journal segments. With ample space, those segments can be
  /// deleted after two snapshots. A third snapshot is needed if the first began while a long
  /// segment was still being written.
  static constexpr int idle_snapshots_max = 3;

  void watch_replica(Instant now);
  void watch_space(Instant now);
  void follow_taker();
  void pace_journal();
  void send_plan_to_journal();
  void end_task_if_in_the_way();
  Bytes make_decision(Instant now, const storage::JournalUsage& usage);
  Bytes carry_out(Instant now, const storage::JournalUsage& usage);
  DiskFacts facts(Instant now, const storage::JournalUsage& usage) const;
  bool is_idle(Instant now) const {
    return now - written_at_ >= staggered(rule_.idle_after, self_);
  }
  Bytes neutral_record();

  const SnapshotRule rule_;
  /// The time between two measurements of the free space, which is 0.5 s in a server. Other
  /// programs fill and free the volume too.
  const Duration measure_interval_ = rule_.idle_after / 20;
  const NodeId self_;
  const Replica& replica_;
  storage::Journal& journal_;
  const storage::SnapshotFiles& files_;
  SnapshotTaker& taker_;

  Footprint footprint_;  // the sizes that Replica::footprint() last reported
  bool has_footprint_ = false;
  DiskDecision decision_;
  Host host_ = Host::ready;                     // the host's state at the last decision
  std::optional<std::uint64_t> usage_version_;  // the journal's usage_version() after the last turn
  bool taker_was_busy_ = false;
  /// True if the SnapshotTaker's last task was a snapshot, and not drop().
  bool takes_snapshot_ = false;
  bool is_measuring_ = false;  // a Journal::measure() has begun, and no decision has used it yet
  Instant measures_at_{};
  // The sizes that the last call of make_decision() saw:
  std::uint64_t state_bytes_ = 0;
  std::uint64_t volume_bytes_ = 0;  // the size of all the replica's files, plus the free space
  std::uint64_t held_bytes_ = 0;    // the size of the snapshots and journal segments

  /// The time at which writes stop waiting for disk space and are refused. It is `never` while no
  /// space is lacking.
  Instant gives_up_at_ = never;
  bool has_given_up_ = false;

  // For pace_journal():
  std::uint64_t task_bytes_ = 0;      // the bytes that the taker's task will write or read
  std::uint64_t written_before_ = 0;  // the journal's bytes_written() when that task began

  // For admit():
  bool exceeds_quota_ = false;  // the journal is over its quota, and no snapshot has begun
  WriteTrickle trickle_{2 * measure_interval_};

  std::optional<std::uint64_t> next_record_;  // the journal's next_record() after the last turn
  Instant written_at_{};                      // when the Replica last made a record
  int idle_snapshots_ = 0;                    // snapshots taken since `written_at_`

  // The state's size when the last snapshot began, and counters that start at 0 at that moment:
  std::optional<std::uint64_t> state_bytes_before_;
  std::uint64_t work_ = 0;
  std::uint64_t replays_ = 0;
  /// The bytes of peers' writes that admit() has accepted while the Replica postponed a snapshot.
  std::uint64_t deferred_write_bytes_ = 0;
};

}  // namespace kv::host
