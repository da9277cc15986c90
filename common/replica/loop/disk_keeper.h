// Keeps a replica's disk as the SnapshotRule says. It gathers the facts, and passes the decision on
// to the journal and the SnapshotTaker. It does no I/O itself.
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
  /// Whether the host lets a snapshot begin.
  enum class Host : std::uint8_t {
    ready,
    awaits_records,  // no: it stops, or restarts a role, and all records must become durable
    lacks_role,      // no, and that may last
  };

  /// Make it before the journal recovers. All arguments except `rule` must outlive it.
  DiskKeeper(const SnapshotRule& rule, NodeId self, Replica& replica, storage::Journal& journal,
             storage::SnapshotFiles& files, SnapshotTaker& taker);

  /// Call it once a turn, before SnapshotTaker::advance(). If the result is not empty, append it to
  /// the journal in between.
  Bytes advance(Instant now, Host host);
  /// Returns when advance() is due, unless the disk reports progress earlier.
  Instant due() const;
  /// Call it in the place of advance(). Meanwhile the journal takes the space that it needs, and
  /// keeps all its files.
  void suspend();

  /// A role has replayed the journal. That counts like new records, so that repeated restarts lead
  /// to a snapshot.
  void count_replay() { ++replays_; }
  /// True if clients' writes must wait, so that the peers' writes need not be dropped.
  bool holds_writes() const {
    return decision_.holds_writes || footprint_.unapplied_bytes + footprint_.waiting_bytes >
                                         decision_.unapplied_bytes_max / 2;
  }
  /// False if the host must drop this message of a peer, as a network may. Writes must not take the
  /// next snapshot's space while they can't be applied, or while the Replica puts that snapshot
  /// off.
  bool admit(Instant now, ByteView message);

  /// It is 0 until the first decision.
  VolumeNeed need() const;

 private:
  /// With ample space, two snapshots free the journal. A third is needed if the first began before
  /// a long segment ended.
  static constexpr int idle_snapshots_max = 3;

  Duration pause() const;
  void watch_replica(Instant now);
  void watch_space(Instant now);
  void follow_taker();
  void end_task();
  void pace_journal();
  void pass_plan_on();
  void give_way(Host host);
  Bytes review(Instant now, const storage::JournalUsage& usage);
  Bytes carry_out(Instant now, const storage::JournalUsage& usage);
  DiskFacts facts(Instant now, const storage::JournalUsage& usage) const;
  storage::SnapshotFiles::Kept newest() const;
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

  Footprint footprint_;  // the last one
  bool has_footprint_ = false;
  std::uint64_t written_at_footprint_ = 0;  // by the journal
  DiskDecision decision_;
  Host host_ = Host::ready;                     // at that decision
  std::optional<std::uint64_t> usage_version_;  // after the last turn
  bool taker_was_busy_ = false;
  bool takes_snapshot_ = false;  // its last task was no drop or trial
  bool is_measuring_ = false;    // no decision has followed the last Journal::measure()
  Instant measures_at_{};
  // At the last decision:
  std::uint64_t state_bytes_ = 0;
  std::uint64_t volume_bytes_ = 0;  // all files, and the free space
  std::uint64_t held_bytes_ = 0;    // the snapshots and segments
  QuotaFacts quota_;

  Instant gives_up_at_ = never;  // writes wait for space, and are refused from then on
  bool has_given_up_ = false;

  // For pace_journal():
  std::uint64_t task_bytes_ = 0;      // what the taker will write or read
  std::uint64_t written_before_ = 0;  // by the journal

  // For admit():
  bool exceeds_quota_ = false;  // and no snapshot has begun
  Duration drop_interval_{};    // between two writes that pass; 0: all pass
  std::uint64_t bytes_at_last_pass_ = 0;
  Instant admits_one_at_{};

  std::optional<std::uint64_t> next_record_;  // after the last turn
  Instant written_at_{};                      // when the Replica last made a record
  int idle_snapshots_ = 0;                    // taken since then

  // Since the last snapshot began:
  std::optional<std::uint64_t> state_bytes_before_;
  std::uint64_t work_ = 0;
  std::uint64_t replays_ = 0;
  std::uint64_t deferred_write_bytes_ = 0;  // see admit()
};

}  // namespace kv::host
