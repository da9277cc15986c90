// Runs one Replica: recovers it from the disk, delivers its input, and applies its effects in the
// order that common/kv/replica.h promises. HostCore has no thread and no clock, so the same code
// runs in servers (ReplicaHost) and in the simulator (sim::Node).
//
// A *turn* is one iteration of the main loop, like one Ready of etcd's Raft. It delivers all input
// that has arrived, and the Replica returns one batch of effects. Records go to the journal.
// Messages and answers that don't depend on the records leave at once. The others leave, in order,
// when the journal reports that the records are durable. Meanwhile the Replica works on the next
// batch. So a single command is never delayed, and many commands share one sync. A message from the
// Replica to itself is input for the next turn.
//
// While the journal waits for its next segment, clients' writes wait too, and reads pass them.
// When the disk is full, the host refuses writes, and everything else continues. If messages from
// peers then use up the journal's reserve, the host refuses all requests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/kv/roles.h"
#include "common/replica/loop/ailments/data_audit.h"
#include "common/replica/loop/ailments/slow_disks.h"
#include "common/replica/loop/blocked_writes.h"
#include "common/replica/loop/busy_time.h"
#include "common/replica/loop/disk_keeper.h"
#include "common/replica/loop/host_driver.h"
#include "common/replica/loop/input_queue.h"
#include "common/replica/loop/open_requests.h"
#include "common/replica/loop/snapshot_taker.h"
#include "common/replica/loop/subscriber_exchange.h"
#include "common/replica/members/members.h"
#include "common/storage/journal.h"
#include "common/storage/snapshot_writer.h"

namespace kv::host {

/// Call recover() and start(). Then call turn() whenever input waits, the disk reports progress, or
/// due() has come. Use it from one thread at a time.
class HostCore {
 public:
  struct Options {
    NodeId self;
    Duration request_timeout{};
    Duration drain_timeout{};     // how long a stop waits for the last answers
    Duration outage_ask_again{};  // how often to check for an outage while requests wait
    SnapshotTaker::Options snapshots;
    /// These limit the input of one turn, so that answers, timers and snapshots don't starve.
    std::size_t turn_requests_max = 512;
    std::size_t turn_bytes_max = std::size_t{1024} * 1024;
    /// True if the Replica understands wire::LinkSignal. It then learns of its own long turns: see
    /// busy_time.h.
    bool link_signals = false;
    /// The subscribers of this process's front door, or null if it has none. They must outlive the
    /// core. Call turn() when they change.
    SubscriberCounts* subscribers = nullptr;
    std::uint64_t first_stream = 0;               // see SubscriberExchange
    std::optional<SnapshotRule> snapshot_rule{};  // set either this or `snapshots.is_due`
    bool watches_syncs = false;                   // see SlowDisks; it needs `link_signals`
    /// For a Replica that is Audited: see DataAudit.
    struct Audit {
      storage::Disk* disk = nullptr;  // null: nothing is compared. It must outlive the core
      std::string directory{};        // for the marks
      Duration interval = audit_interval;
    };
    Audit audit{};
  };
  struct Recovery {
    std::uint64_t snapshot_record = 0;  // the first record that the snapshot does not cover
    std::uint64_t records = 0;          // the number of records after the snapshot
    std::uint64_t torn_bytes = 0;       // these were dropped, and never acknowledged
  };
  /// Only a turn with `any` may restart a role, because a restart reads from the disk and waits
  /// for the journal's thread.
  enum class Pace : bool { quick, any };

  /// All arguments except `options` must outlive the core.
  HostCore(Replica& replica, storage::Journal& journal, storage::SnapshotWriter& snapshots,
           HostDriver& driver, const Options& options);

  /// Loads the newest intact snapshot and the later records into the Replica. Fails if acknowledged
  /// records may be lost.
  Result<Recovery> recover();
  /// Starts the Replica. The first turn applies the effects of the start.
  void start();

  /// Runs one iteration of the main loop. Moves the requests and messages out of `input`.
  InputUsed turn(TurnInput& input, Pace pace);
  /// Returns when the next turn is due if no input arrives first. That time may be in the past.
  Instant due() const;

  // These two steps are part of every turn. A driver may also call them earlier, to vary the order.

  /// Sends the messages and answers whose records have become durable.
  void release_durable();
  void tick_if_due();

  /// Stops a role of the Replica (kv::Roles). The role restarts once every kill_role() has had its
  /// revive_role(). It then knows only what was durable.
  void kill_role(const std::string& role, bool by_chance = false);
  void revive_role(const std::string& role);

  bool stopping() const { return stop_by_ != never; }
  /// True if the host is stopping, and has answered everything or reached drain_timeout.
  bool drained() const;
  /// Answers all open requests as if they had timed out.
  void expire_all_requests() { open_.expire(never); }

  FeatureLevel feature_level() const {
    return members_ != nullptr ? members_->feature_level() : first_feature_level;
  }
  /// True if the InputQueue should combine commands into groups.
  bool takes_groups() const {
    return replica_takes_groups_ && feature_level() > first_feature_level;
  }
  Service::Order order() const {
    const bool orders = replica_orders_writes_ && feature_level() >= third_feature_level;
    return orders ? Service::Order::of_writes : Service::Order::none;
  }

  /// members() is null if the Replica's members can't change. roles() is null if it has no roles.
  Members* members() const { return members_; }
  Roles* roles() const { return roles_; }
  DataVerdict verdict() const { return audit_ ? audit_->verdict() : DataVerdict::sound; }
  Ailments ailments() const;
  std::size_t requests_open() const { return open_.size(); }
  std::size_t requests_waiting() const;
  /// True while a snapshot is being written, or none can begin. Nothing frees the journal
  /// meanwhile.
  bool awaits_snapshot() const {
    return !snapshots_.idle() || snapshots_.owes_snapshot() || !may_begin_snapshot() ||
           is_distrusted();
  }
  /// Returns how many turns have effects that wait for a sync.
  std::size_t batches_withheld() const { return withheld_.size(); }

  // Names of release 0.3.0.
  void refuse_rest() { expire_all_requests(); }

 private:
  using Space = storage::Journal::Space;
  /// The effects of one turn that wait for a sync.
  struct WithheldEffects {
    std::uint64_t records;  // they leave when this many records are durable
    std::vector<Send> sends;
    std::vector<Answer> answers;
    std::vector<ChangeBatch> changes;
    Instant since;
  };

  // host_core.cc
  bool has_input() const;
  void take_input(TurnInput& input);
  void deliver_messages();
  Stamp stamp_now();
  bool takes_requests() const;
  bool takes_writes() const;
  void deliver_requests();
  void forget_expired_writes();
  bool may_stay_grouped(const Command& group, const Stamp& stamp) const;
  void split_first_request();
  void deliver_request(WaitingRequest& request, const Stamp& stamp);
  void resubmit_requests();
  void deliver_tick();
  void report_members();
  void announce_watchers();
  void send_to_peers(const Bytes& signal);
  void exchange_subscribers();
  void apply_effects();
  void send_messages(std::vector<Send>& sends);
  void release_answers(std::vector<ChangeBatch>& changes, const std::vector<Answer>& answers);
  void log_if_slow(std::string_view event, Instant since);
  /// The Replica gets no input while the journal's queue is full, or while a role waits to restart.
  bool input_paused() const { return backlogged_ || awaits_role_restart_; }
  bool may_begin_snapshot() const {
    return !stopping() && dead_roles_.empty() && roles_to_restart_.empty();
  }

  // host_core_disk.cc
  VolumeNeed volume_need() const { return keeper_ ? keeper_->need() : VolumeNeed{}; }
  std::string why_no_space() const;
  void warn_of_small_volume();
  void check_disk_space();
  void keep_disk();
  Instant disk_work_due() const;

  // host_core_ailments.cc
  bool take_host_message(const PeerMessage& message);
  void deliver_busy_signals();
  void signal_new_segment();
  void watch_syncs();
  Result<> recover_audit();
  void audit_data();
  void store_audit(const AuditMarks& marks);
  bool is_distrusted() const { return verdict() >= DataVerdict::disputed; }
  bool audit_holds_requests() const { return audit_ && audit_->holds_requests(); }
  std::string_view audit_refusal() const { return audit_ ? audit_->refusal() : std::string_view{}; }

  // host_core_recovery.cc
  Result<std::uint64_t> restore_snapshot(const storage::JournalFiles::OnRecord& on_chunk);
  void forget_spare_copy(const std::string& why);
  void restart_roles(Pace pace);
  bool may_restart_role() const;
  void restart_role(const std::string& role);

  Replica& replica_;
  storage::Journal& journal_;
  storage::SnapshotFiles& snapshot_files_;
  HostDriver& driver_;
  const Options options_;
  const bool answers_need_records_;
  const bool replica_takes_groups_;
  const bool replica_orders_writes_;
  Members* members_;
  std::optional<RequestId> resignation_;  // the request to resign; a stop does not wait for it
  Roles* roles_;
  Audited* audited_;
  OpenRequests open_;
  SnapshotTaker snapshots_;
  std::optional<DiskKeeper> keeper_;
  LocalBusySignals busy_signals_{options_.self};
  SlowDisks slow_disks_;
  std::optional<DataAudit> audit_;
  std::optional<DataVerdict> told_verdict_;  // the Replica has it
  AuditMarks stored_marks_;
  bool marks_have_failed_ = false;
  std::optional<SubscriberExchange> subscribers_;
  /// Subscriber counts bypass the Replica and its effects.
  std::vector<Send> subscriber_sends_;

  Instant now_{};  // the time of this turn
  Instant stop_by_ = never;
  Instant announces_watchers_at_{};
  std::deque<Bytes> own_messages_;  // the Replica sent these to itself
  std::deque<PeerMessage> messages_;
  std::deque<WaitingRequest> requests_;
  std::deque<WaitingRequest> writes_awaiting_disk_;  // they arrived before requests_
  BlockedWrites blocked_writes_;
  InputUsed used_;
  Effects effects_;
  std::deque<WithheldEffects> withheld_;
  Space disk_space_ = Space::free;
  bool backlogged_ = false;
  std::uint64_t warned_need_bytes_ = 0;
  std::uint64_t segment_syncs_seen_ = 0;
  Instant signalled_disk_at_{};
  std::optional<std::uint64_t> reported_members_version_;  // the driver has this version
  std::map<std::string, int> dead_roles_;      // counts each role's kills that still last
  std::vector<std::string> roles_to_restart_;  // these wait until the disk is idle
  bool awaits_role_restart_ = false;
};

}  // namespace kv::host
