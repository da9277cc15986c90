// One simulated machine: a disk, a clock, and a process with a replica.
//
// The process runs the production code: a host::MainLoop, with the real journal and snapshot files.
// This class supplies that code's time, network and disk. It uses simulated events where a server
// uses threads and sockets, and it injects the faults. The process can crash between any two of its
// effects.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <boost/unordered/unordered_flat_set.hpp>

#include "common/kv/replica.h"
#include "common/replica/loop/busy_time.h"
#include "common/replica/loop/main_loop.h"
#include "common/sim/machine/disk.h"
#include "common/sim/machine/disk_space.h"
#include "common/sim/machine/mounted_disk.h"
#include "common/sim/machine/record_ledger.h"
#include "common/sim/protocol.h"
#include "common/sim/scenario/scenario.h"
#include "common/sim/world.h"
#include "common/wire/log_events.h"

namespace kv::sim {

/// The log gets a warning each time a replica has delayed its snapshot for this long.
inline constexpr Duration snapshot_late = std::chrono::seconds{1};

class Connections;

class Node final : private host::LoopEnvironment, private storage::DiskDriver {
 public:
  Node(World& world, Protocol& protocol, const Scenario& scenario, NodeId self);
  ~Node() override { mounted_.lose_power_after(0); }

  /// Handles an event for this node: message, request, run, wake, or a step of its disk.
  void handle(const Event& event);

  /// Routes the node's messages through these connections, from its next start on. The connections
  /// must outlive the node's processes.
  void use(Connections& connections) { connections_ = &connections; }
  /// Delivers the handshake of a peer whose connection has just begun.
  void hear(NodeId from, const Handshake& handshake);

  /// Writes a first snapshot, as `quintet restore` does. The node must be down, on an empty disk.
  void restore(const std::vector<Bytes>& chunks);

  // Faults:
  void start();
  /// Begins the crash fault with the number `fault`. The node crashes when it reaches `point`, or
  /// at once for CrashPoint::now. It then stays down until lift(). Several crash faults may be
  /// pending at once.
  void arm(std::uint32_t fault, CrashPoint point, DiskDamage damage);
  /// Ends the crash fault with this number, whether it has struck or not. The node restarts if no
  /// other fault keeps it down.
  void lift(std::uint32_t fault);
  /// Whether the crash fault with this number still waits for its point.
  bool awaits_point_of(std::uint32_t fault) const;
  void pause() { ++pauses_; }
  void resume();
  /// Makes the node's next turn (one round of processing input) last until end_busy(). `command` is
  /// how long each command of that turn takes; 0 means one endless command.
  void begin_busy(Duration command);
  void end_busy();
  void set_clock_rate(Share rate);
  void jump_clock(Duration forward);
  void set_disk(DiskState state, std::uint32_t factor);
  /// Tells this node that a fault of any node is due. If the fault can make syncs slow, this node
  /// measures its syncs from now on, and heeds the delays that its peers report.
  void on_fault_due(const Fault& fault);
  /// Begins a fault for which takes_space() is true. `number` identifies the fault, because several
  /// may overlap.
  void take_space(std::uint32_t number, const Fault& fault) { space_.take_space(number, fault); }
  void return_space(std::uint32_t number);
  void lift_hidden_quota();
  bool kill_role(const std::string& role);
  void start_role(const std::string& role);
  // The next two functions begin the faults `burst` and `damage`. Both need a value under
  // ailing_key (see ailments.h), and return false if the node's store has none.
  bool begin_burst(std::uint32_t reads);
  bool damage();
  /// Tells this node which value damage() has produced on the node `victim`. A snapshot may copy
  /// that value to this node, and is_damaged() must then recognize the value.
  void expect_damage_of(const Node& victim) { damaged_value_ = victim.damaged_value_; }
  /// Sends again the write whose result depends on the value that damage() has changed. The
  /// replicas can't notice the damage until that write is executed.
  void repeat_dependent_write();

  bool up() const { return process_ != nullptr; }
  bool paused() const { return pauses_ > 0; }
  bool busy() const { return busy_faults_ > 0 || (up() && world_.now() < process_->reads_until); }
  bool held_down() const { return !held_down_by_.empty(); }
  /// True if the node has refused to start because its disk is damaged.
  bool refused() const { return refused_; }
  const Replica* replica() const { return up() ? process_->replica.get() : nullptr; }
  bool plays(std::string_view role) const;
  /// Checks the node's free space and the size of its files. Call it only after the node has been
  /// idle for `volumes_rest`, so that it has had time to free space. A node that distrusts its
  /// data is not checked, because it keeps all its files on purpose.
  std::optional<Violation> judge_volume() const;
  void leave_rest_to_neighbour() { space_.leave_rest_to_neighbour(); }
  std::uint64_t disk_syncs() const { return mounted_.syncs(); }
  /// True while the node's store holds the value that damage() has made.
  bool is_damaged() const;
  bool was_damaged() const { return was_damaged_; }
  bool has_executed_dependent_write() const;
  /// True while the node's data is damaged but the node does not suspect it yet, so that it may
  /// still send damaged snapshots to its peers.
  bool may_spread_damage() const;
  DataVerdict verdict() const;
  NodeId id() const { return self_; }
  /// Returns how long it takes until this node's clock shows `local`.
  Duration until(Instant local) const;

 private:
  struct Armed {
    std::uint32_t fault;
    CrashPoint point;
    DiskDamage damage;
  };
  /// A disk job is `held` if its next step is due but must wait: the disk hangs, the process is
  /// paused, or a long turn is in progress.
  enum class JobState : std::uint8_t { idle, planned, held };

  /// The state of one process. A crash loses all of this state.
  struct Process {
    explicit Process(host::InputQueue::Limits limits) : queue(limits) {}

    std::unique_ptr<Replica> replica;
    std::unique_ptr<storage::Journal> journal;
    std::unique_ptr<storage::SnapshotFiles> snapshot_files;
    std::unique_ptr<storage::SnapshotWriter> snapshot_writer;
    /// Shared, because the Redis clients keep the subscriber counts after the process ends.
    std::shared_ptr<SubscriberCounts> subscribers;
    /// Lets a change of `subscribers` wake the node while the process lives.
    std::shared_ptr<Node*> wakes;
    std::unique_ptr<host::MainLoop> core;
    host::InputQueue queue;
    host::TurnInput input;

    /// The time, by the node's clock, at which the current long turn began and took `input`. It is
    /// empty outside a long turn. The simulator executes the turn only when the `busy` fault ends.
    /// The replica must still see the turn's start time, so the node's clock shows this time until
    /// the turn has produced its effects.
    std::optional<Instant> long_turn_at;
    Instant command_began_at{};
    bool runs_long_turn = false;
    host::WorkMeter meter;
    std::uint64_t read_work = 0;  // the store's count of work for reads, as of the last turn
    Instant reads_until{};  // costly reads keep the node busy until then, by the world's clock

    bool run_planned = false;
    bool monitor_planned = false;  // a reading of `meter` is scheduled
    Instant wake_planned = never;
    std::array<JobState, storage::disk_jobs> jobs{};
    /// For each disk job, the number of syncs whose virtual time has not passed yet. A step of the
    /// job is executed at once, and the job then waits for the duration of each of these syncs.
    std::array<std::uint64_t, storage::disk_jobs> owed_syncs{};
    bool records_wait = false;  // the journal may have a batch to write
    bool syncing = false;       // a batch is written and not synced
    /// During this event, messages or answers that waited for the disk were sent.
    bool released = false;
    bool has_published = false;
    bool was_damaged = false;
    /// A process that started with damaged data must not send it to its peers before this time.
    Instant unconfirmed_until{};
    /// The crash point that the process has reached. Nothing that the process does after that has
    /// an effect.
    std::optional<Armed> struck;

    /// The requests that the replica has not answered yet.
    boost::unordered_flat_set<std::uint64_t> unanswered;
    std::map<std::uint64_t, std::string> ops;  // the operation of each such request, for the log
  };

  // Defined in node.cc: input, turns, and the calls from the MainLoop.
  void receive(const Envelope& envelope);
  void accept(Ask& ask);
  void plan_run();
  void take_turn();
  void take_input();
  void begin_long_turn();
  void monitor_long_turn();
  void end_long_turn();
  void finish_event();
  void plan_wake();
  bool dies_releasing();
  void check_member_state(const Send& send);
  void trace_request(RequestId id, const Command& command);
  void schedule(EventKind kind, Duration delay);
  void log_named_event(Level level, wire::Event event, std::string_view key = {},
                       std::string_view value = {});

  Instant now() const override;
  void log_event(Level level, std::string_view fields) override;
  void send(std::vector<Send>& sends) override;
  void answer(RequestId id, const Reply& reply, const Service::Done& done) override;
  void publish(std::vector<ChangeBatch>& changes) override;
  bool is_watched() override { return world_.is_watched(self_); }
  void meet(const MemberList& members) override;
  Stamp stamp(FeatureLevel level, std::optional<std::uint64_t> store_ms) override {
    return world_.stamp(self_, level, store_ms);
  }
  bool may_be_in_outage() const override { return scenario_.host.outages != Share{}; }
  host::Outage outage() override;
  void fail(const std::string& why) override;
  void on_recovered(ByteView record) override { ledger_.on_recovered(record); }
  void on_message(const host::PeerMessage& message) override;
  void on_request(const host::WaitingRequest& request) override;
  void on_group(const Command& group, std::span<const host::Requester> requesters) override;
  void on_call() override;
  void on_effects(const Effects& effects) override;
  void on_snapshot(host::SnapshotEvent event) override;

  // node_disk.cc: the steps of the journal and of snapshots.
  void wake(storage::DiskJob job) override;
  void report_progress(bool at_rest) override;
  JobState& state_of(storage::DiskJob job);
  void plan_step(storage::DiskJob job, Duration delay);
  void plan_after(storage::DiskJob job, storage::DiskStep step);
  void take_step(storage::DiskJob job);
  template <typename Step>
  storage::DiskStep run_step(storage::DiskJob job, Step step);
  std::uint64_t& owed_syncs(storage::DiskJob job);
  Duration draw_sync();
  void continue_held_jobs();
  void write_records();
  void sync_records();
  void write_snapshot();
  void log_writes() const;
  void watch_files();

  // node_ailments.cc: costly reads and damaged memory.
  const Store* store() const;
  std::optional<ByteView> ailing_value() const;
  void ask_and_hang_up(Command command);
  void charge_reads();
  void check_verdict();
  void start_with_damage();
  bool hides_from_guests() const;

  // node_restart.cc: starts and crashes.
  Result<storage::JournalFiles> open_journal(std::uint64_t first_record);
  Result<host::MainLoop::Recovery> recover();
  host::MainLoop::Options core_options();
  void refuse(const Error& error);
  void crash(const Armed& armed);
  void rot_disk();
  void end_process();
  bool is_armed(CrashPoint point) const;
  bool dies_at(CrashPoint point);
  void plan_power_loss(CrashPoint point, std::uint64_t changes_min, std::uint64_t changes_max);

  World& world_;
  Protocol& protocol_;
  const Scenario& scenario_;
  const NodeId self_;
  Random random_;
  Connections* connections_ = nullptr;  // if null, each message goes straight to its node

  Disk disk_;
  MountedDisk mounted_{disk_};
  DiskSpace space_{scenario_.disk, world_.peaks, disk_, mounted_};
  /// A copy of the disk at the last start. It is kept only if the scenario has a fault that may
  /// roll the disk back to this copy.
  std::optional<Disk> older_disk_;
  RecordLedger ledger_;
  std::vector<Armed> armed_;
  std::vector<std::uint32_t> held_down_by_;  // the faults that keep the node down
  std::uint64_t boot_ = 0;
  std::uint32_t pauses_ = 0;
  std::uint32_t busy_faults_ = 0;
  /// How long each command of a long turn takes; set by the last `busy` fault.
  Duration command_length_{};
  DiskState disk_state_ = DiskState::healthy;
  std::uint32_t disk_factor_ = 1;
  Share clock_rate_ = percent(100);
  Instant clock_anchor_{};  // the run's time at which this node's clock showed local_anchor_
  Instant local_anchor_{};
  /// A fault has filled the disk. So the node may have freed space by deleting its spare copy: the
  /// older snapshot and journal that can replace a damaged snapshot.
  bool was_filled_ = false;
  /// A bit has flipped in a snapshot that the other files can't replace.
  bool lost_only_copy_ = false;
  bool refused_ = false;
  bool awaits_disk_ = false;  // the node's start failed, because the disk is full or read-only
  bool disk_waited_ = false;  // the node has told its peers that it waits to be added as a member
  std::uint64_t hung_up_requests_ = 0;
  std::optional<Bytes> damaged_value_;
  std::optional<Command> dependent_write_;  // the write whose result depends on damaged_value_
  bool was_damaged_ = false;                // some process on this disk has held the damaged value
  bool was_marked_ = false;  // the replica has recorded on this disk that its data is damaged
  std::unique_ptr<Process> process_;
};

}  // namespace kv::sim
