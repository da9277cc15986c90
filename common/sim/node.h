// The simulated host of one replica. It does with events what host::ReplicaHost does with threads
// and sockets. Both run the same journal and snapshot files.
//
// Input collects until the node runs. Then the replica gets all of it, and its effects are handled
// as common/kv/replica.h promises. Sends that need not wait leave at once; those to itself become
// its next input. Records go to the journal: everything that collected during the last sync shares
// one write and one sync. The other effects wait, in order, until all earlier records are synced.
// Between any two of these steps the process can crash.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <boost/unordered/unordered_flat_set.hpp>

#include "common/kv/replica.h"
#include "common/kv/roles.h"
#include "common/sim/disk.h"
#include "common/sim/node_storage.h"
#include "common/sim/protocol.h"
#include "common/sim/scenario.h"
#include "common/sim/world.h"

namespace kv::sim {

inline constexpr std::size_t inbox_max = 10'000;            // more messages are dropped
inline constexpr std::size_t waiting_requests_max = 5'000;  // more requests are refused
/// A replica that delays its snapshot for so long gets a note in the log, each time.
inline constexpr Duration snapshot_late = std::chrono::seconds{1};

class Node {
 public:
  Node(World& world, Protocol& protocol, const Scenario& scenario, NodeId self);
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  /// An event for this node: message, request, run, sync_done, wake or snapshot.
  void handle(const Event& event);

  // Faults:
  void start();
  /// Fault number `fault`: the node crashes now, or when it reaches `point`, and stays down until
  /// lift(). Several faults may be armed.
  void arm(std::uint32_t fault, CrashPoint point, DiskDamage damage);
  /// That fault has ended, whether it struck or not. The node restarts if no other fault keeps it
  /// down.
  void lift(std::uint32_t fault);
  void pause() { ++pauses_; }
  void resume();
  void set_clock_rate(Share rate);
  void jump_clock(Duration forward);
  void set_disk(DiskState state, std::uint32_t factor);
  bool kill_role(const std::string& role);
  void start_role(const std::string& role);

  bool up() const { return replica_ != nullptr; }
  bool held_down() const { return !held_down_by_.empty(); }
  /// Its disk is damaged and the node reported it: it does not serve.
  bool refused() const { return refused_; }
  const Replica* replica() const { return replica_.get(); }
  bool plays(std::string_view role) const;
  NodeId id() const { return self_; }
  /// How long it takes until this node's clock shows `local`.
  Duration until(Instant local) const;

 private:
  struct Input {
    bool is_request;
    std::uint32_t item;
  };
  struct Waiting {  // leaves when all records before `needs` are synced
    std::uint64_t needs = 0;
    std::vector<Send> sends;
    std::vector<Answer> answers;
  };
  struct Armed {
    std::uint32_t fault;
    CrashPoint point;
    DiskDamage damage;
  };

  // A run, step by step:
  void gather(Input input);
  void plan_run();
  void run();
  void tell(const Input& input);
  void tell_message(std::uint32_t item);
  void tell_request(std::uint32_t item);
  void trace_request(const Ask& ask);
  void trace_answer(const Answer& answer);
  void refuse_request(RequestId id, std::string why);
  void give_back(const Input& input);
  void tick_if_due();
  void tell_room();
  void after_call();
  void ship();
  void take_answers();
  void write_records();
  void finish_sync();
  void try_held_sync();
  void release();
  bool release_one(Waiting& waiting);
  void send(const Send& send);
  void check_standing(const Send& send);
  void plan_wake();

  // Restarts:
  bool recover();
  void crash(const Armed& armed);
  void refuse(const std::string& why);
  void note_damaged_snapshot(const std::string& why);
  void drop_memory();
  bool dies_at(CrashPoint point);
  void plan_power_loss(CrashPoint point, std::uint64_t changes_least, std::uint64_t changes_max);
  void expect_success(const Result<>& step);
  void expect_success(std::error_code error);

  // Snapshots:
  void begin_snapshot_if_due();
  void plan_snapshot_piece();
  void put_snapshot_off();
  void take_snapshot_piece();
  void keep_snapshot();

  void start_waiting_roles();
  Roles* roles() const { return dynamic_cast<Roles*>(replica_.get()); }
  Instant local_now() const;
  void schedule(EventKind kind, Duration delay);
  void note_writes() const;
  void note_event(Level level, std::string_view event, std::string_view key = {},
                  std::string_view value = {});

  World& world_;
  Protocol& protocol_;
  const Scenario& scenario_;
  const NodeId self_;
  Random random_;

  // What survives a crash:
  Disk disk_;
  std::optional<Disk>
      older_disk_;  // as it was at the last start; only if a fault will bring it back
  NodeStorage storage_;
  std::vector<Armed> armed_;
  std::vector<std::uint32_t> held_down_by_;  // faults
  std::uint64_t boot_ = 0;
  std::uint32_t pauses_ = 0;
  DiskState disk_state_ = DiskState::healthy;
  std::uint32_t disk_factor_ = 1;
  std::uint64_t reserve_left_ = 0;  // how many bytes of records a full disk still accepts
  Share clock_rate_ = percent(100);
  bool refused_ = false;
  bool disk_waited_ = false;  // it has told others that it waits to become a member

  // What a crash loses:
  std::unique_ptr<Replica> replica_;
  std::vector<Input> inbox_;
  std::vector<Input> inputs_;  // of the current run
  Effects effects_;
  std::vector<Bytes> unwritten_;
  std::deque<Waiting> waiting_;
  boost::unordered_flat_set<std::uint64_t> open_requests_;
  std::map<std::uint64_t, std::string> ops_;  // of open requests; only for the log
  std::uint64_t given_out_ = 0;               // records returned by the replica
  bool told_room_ = true;
  bool run_planned_ = false;
  bool run_missed_ = false;  // the node started during a pause
  bool syncing_ = false;
  bool sync_held_ = false;  // the disk hangs, or the process is paused
  Instant wake_planned_ = never;
  Instant clock_anchor_{};  // what this node's clock showed at local_anchor_
  Instant local_anchor_{};
  std::uint64_t bytes_since_snapshot_ = 0;
  std::uint64_t snapshot_bytes_ = 0;              // of the last snapshot, or the one being taken
  std::optional<std::uint64_t> snapshot_record_;  // of the snapshot being taken
  bool snapshot_complete_ = false;                // its last piece was taken
  Instant snapshot_not_before_{};                 // the replica could not begin one
  std::optional<Instant> snapshot_refused_since_;
  std::vector<std::string> roles_to_start_;
};

}  // namespace kv::sim
