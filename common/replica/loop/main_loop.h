// Runs one Replica: recovers it from the disk, delivers its input, and applies its effects in the
// order that common/kv/replica.h promises. MainLoop has no thread and no clock, so the same code
// runs in servers (ReplicaHost) and in the simulator (sim::Node).
//
// A *turn* is one iteration of the main loop, like one Ready of etcd's Raft. It delivers all input
// that has arrived, and the Replica returns one batch of effects. Records go to the journal.
// Messages and answers that don't depend on the records leave at once. The others leave, in order,
// when the journal reports that the records are durable. Meanwhile the Replica works on the next
// batch. So a single command is never delayed, and many commands share one sync. A message from the
// Replica to itself is input for the next turn.
//
// Requests wait in a RequestQueue. Clients' writes stay there while the protocol has too many
// writes in flight (see WriteWindow), or while the journal waits for its next segment. Reads
// overtake the waiting writes. When the disk is full, the host refuses writes, and everything else
// continues. If messages from peers then use up the journal's reserve, the host refuses all
// requests.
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
#include "common/replica/loop/ailments/auditor.h"
#include "common/replica/loop/ailments/disk_watch.h"
#include "common/replica/loop/ailments/slow_disks.h"
#include "common/replica/loop/busy_time.h"
#include "common/replica/loop/disk_keeper.h"
#include "common/replica/loop/input_queue.h"
#include "common/replica/loop/loop_environment.h"
#include "common/replica/loop/open_requests.h"
#include "common/replica/loop/requests/request_queue.h"
#include "common/replica/loop/snapshot_taker.h"
#include "common/replica/loop/subscriber_exchange.h"
#include "common/replica/members/members.h"
#include "common/storage/journal.h"
#include "common/storage/snapshot_writer.h"
#include "common/wire/log_events.h"

namespace kv::host {

/// Call recover() and start(). Then call turn() whenever input waits, the disk reports progress, or
/// due() has come. Use it from one thread at a time.
class MainLoop {
 public:
  struct Options {
    NodeId self;
    Duration request_timeout{};
    Duration drain_timeout{};  // how long a stop waits for the last answers
    /// While requests wait, how often to check whether too many replicas are unreachable.
    Duration outage_ask_again{};
    SnapshotTaker::Options snapshots;
    /// The most requests and bytes that one turn delivers. Without these limits, a flood of input
    /// could delay answers, timers and snapshots indefinitely.
    std::size_t turn_requests_max = 512;
    std::size_t turn_bytes_max = std::size_t{1024} * 1024;
    /// True if the Replica understands wire::LinkSignal, the control messages that say "busy" or
    /// "slow disk", for example. After each long turn, the core then tells the Replica that the
    /// host was busy: see busy_time.h.
    bool link_signals = false;
    /// How many clients of this process subscribe to each pub/sub channel, or null if the process
    /// does not count subscribers. The counts must outlive the core. Call turn() when they change.
    SubscriberCounts* subscribers = nullptr;
    /// The first stream number for sending subscriber counts to peers. It should be higher than all
    /// numbers that this node used before a restart: see SubscriberExchange.
    std::uint64_t first_stream = 0;
    /// Decides when to take snapshots; set either this rule or `snapshots.is_due`.
    std::optional<SnapshotRule> snapshot_rule{};
    std::uint64_t declared_disk_bytes = 0;  // see VolumeNeed::declared_bytes
    /// If true, SlowDisks measures the syncs so that timeouts can allow for slow disks; this needs
    /// `link_signals`.
    bool watches_syncs = false;
    using Audit = Auditor::Options;
    Audit audit{};  // for comparing data with the peers, if the Replica implements Audited
    /// For at most this long after the start, writes wait until the host knows whether enough
    /// replicas are reachable.
    Duration outage_known_after{};
    std::size_t window_bytes_min = WriteWindow::bytes_min_default;
  };
  struct Recovery {
    std::uint64_t snapshot_record = 0;  // the first record that the snapshot does not cover
    std::uint64_t records = 0;          // the number of records after the snapshot
    /// The size of an incomplete last write that a crash left; it was never acknowledged.
    std::uint64_t torn_bytes = 0;
  };
  /// Says whether a turn may take long. Only a turn with Pace::any may restart a role, because a
  /// restart reads from the disk and waits for the journal's thread.
  enum class Pace : bool { quick, any };

  /// All arguments except `options` must outlive the core.
  MainLoop(Replica& replica, storage::Journal& journal, storage::SnapshotWriter& snapshots,
           LoopEnvironment& environment, const Options& options);

  /// Loads the newest intact snapshot and the later records into the Replica. Fails if acknowledged
  /// records may be lost.
  Result<Recovery> recover();
  /// Starts the Replica. The first turn applies the effects of the start.
  void start();

  /// Runs one iteration of the main loop. Moves the requests and messages out of `input`.
  InputUsed turn(TurnInput& input, Pace pace);
  /// Returns the time at which turn() must next be called if no input arrives first. That time may
  /// be in the past.
  Instant due() const;

  // release_durable() and tick_if_due() are part of every turn. An environment may also call them
  // earlier, to vary the order.

  /// Sends the messages and answers whose records have become durable.
  void release_durable();
  void tick_if_due();

  /// Stops a role of the Replica (kv::Roles). The role restarts once every kill_role() has had its
  /// revive_role(). The restarted role has only the state that was on the disk.
  void kill_role(const std::string& role, bool by_chance = false);
  void revive_role(const std::string& role);

  /// From the next turn on, acts as if Options::watches_syncs were true.
  void begin_watching_syncs() { watches_syncs_ = true; }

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
    return replica_.takes_groups() && has(feature_level(), Feature::groups);
  }
  Service::Order order() const {
    const bool orders = replica_.orders_writes() && has(feature_level(), Feature::ordered_writes);
    return orders ? Service::Order::of_writes : Service::Order::none;
  }

  /// members() is null if the Replica's members can't change. roles() is null if it has no roles.
  Members* members() const { return members_; }
  Roles* roles() const { return roles_; }
  DataVerdict verdict() const { return auditor_.verdict(); }
  Ailments ailments() const;
  std::size_t requests_open() const { return open_.size(); }
  std::size_t requests_waiting() const { return waiting_.size(); }
  std::uint64_t writes_overloaded() const { return open_.writes_overloaded(); }
  /// True while a snapshot is being written or is overdue, or while no snapshot can begin. The
  /// journal frees no space meanwhile.
  bool awaits_snapshot() const {
    return !snapshots_.idle() || snapshots_.owes_snapshot() || !may_begin_snapshot() ||
           auditor_.distrusts_data();
  }
  /// Returns the number of past turns whose messages and answers still wait for a sync.
  std::size_t batches_withheld() const { return withheld_.size(); }

 private:
  /// The effects of one turn that wait for a sync.
  struct WithheldEffects {
    std::uint64_t records;  // the effects leave when this many records are durable
    std::vector<Send> sends;
    std::vector<Answer> answers;
    std::vector<ChangeBatch> changes;
    Instant since;
    std::size_t answer_bytes = 0;
  };
  struct DownRoles {
    std::map<std::string, int> dead;  // for each dead role, the number of kills not yet undone
    /// Roles that restart once all records are durable and no snapshot is being written.
    std::vector<std::string> revived;
    bool pause_input = false;  // true until a revived role has restarted
  };

  // Defined in main_loop.cc:
  std::size_t take_input(TurnInput& input);
  std::size_t deliver_messages();
  void end_start();
  HostFacts facts() const;
  void serve_requests();
  void deliver_request(WaitingRequest& request, const Stamp& stamp);
  void refuse_request(const WaitingRequest& request, Admission::Reason reason);
  void deliver_tick();
  void report_members();
  void announce_watchers();
  void send_to_peers(const Bytes& signal);
  void exchange_subscribers();
  void apply_effects();
  void send_messages(std::vector<Send>& sends);
  void release_answers(std::vector<ChangeBatch>& changes, const std::vector<Answer>& answers);
  void log_if_slow(wire::Event event, Instant since);
  /// The Replica gets no input while the journal's queue is full, or while a role waits to restart.
  /// While answers of this size wait for a sync, the Replica gets no input, so it reads no more.
  static constexpr std::size_t withheld_answer_bytes_max = std::size_t{16} * 1024 * 1024;
  bool is_held_up() const { return disk_.is_backlogged() || down_roles_.pause_input; }
  bool input_paused() const {
    return is_held_up() || withheld_answer_bytes_ >= withheld_answer_bytes_max;
  }
  bool may_begin_snapshot() const {
    return !stopping() && down_roles_.dead.empty() && down_roles_.revived.empty();
  }

  // Defined in main_loop_ailments.cc:
  bool take_host_message(const PeerMessage& message);
  void deliver_busy_signals();
  void signal_new_segment();
  void watch_syncs();
  VolumeNeed volume_need() const;
  void keep_disk();
  Instant disk_work_due() const;

  // Defined in main_loop_recovery.cc:
  storage::SnapshotFiles& snapshot_files() { return snapshots_.writer().files(); }
  Result<std::uint64_t> restore_snapshot(const storage::JournalFiles::OnRecord& on_chunk);
  void forget_spare_copy(const std::string& why);
  void restart_roles(Pace pace);
  bool may_restart_role() const;
  void restart_role(const std::string& role);

  Replica& replica_;
  storage::Journal& journal_;
  LoopEnvironment& environment_;
  const Options options_;
  Members* const members_;
  Roles* const roles_;
  OpenRequests open_;
  RequestQueue waiting_;
  SnapshotTaker snapshots_;
  std::optional<DiskKeeper> keeper_;
  DiskWatch disk_;
  SlowDisks slow_disks_;
  bool watches_syncs_ = options_.watches_syncs;
  LocalBusySignals busy_signals_{options_.self};
  Auditor auditor_;
  std::optional<SubscriberExchange> subscribers_;
  DownRoles down_roles_;

  Instant now_{};  // the time at which the current turn began
  Instant stop_by_ = never;
  Instant announces_watchers_at_{};
  /// The version of the member list that the environment last received.
  std::optional<std::uint64_t> reported_members_version_;
  std::deque<Bytes> own_messages_;  // messages from the Replica to itself
  std::deque<PeerMessage> messages_;
  Effects effects_;
  std::deque<WithheldEffects> withheld_;
  std::size_t withheld_answer_bytes_ = 0;
};

}  // namespace kv::host
