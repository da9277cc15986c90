// Runs the replicas of one phase as processes, with the links between them. They start and stop
// together. Each can be killed, paused and restarted while the others continue.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "common/os/log.h"
#include "common/os/process/process_guard.h"
#include "tools/cluster/cluster_plan.h"
#include "tools/cluster/faults/fault_proxy.h"
#include "tools/cluster/replica_process.h"
#include "tools/cluster/roll_call.h"

namespace kv::cluster {

struct ClusterOptions {
  Plan plan;
  bool through_proxy = true;  // false: replicas connect directly, and links can't be cut
  std::uint64_t seed = 1;     // for the links' random faults
  Duration start_timeout = std::chrono::seconds{60};
  Duration serve_timeout = std::chrono::seconds{10};  // then it counts as ready anyway
  Duration stop_timeout = std::chrono::seconds{5};    // then the remaining ones are killed
};

/// Use it from its loop's thread.
class Cluster final : public FaultTarget {
 public:
  struct Failure {
    std::string why;  // the reason, in one line
    bool wrong_flag = false;
  };
  struct Events {
    /// All replicas are up for the first time. Those that are not in `silent` can serve.
    std::function<void(const std::vector<NodeId>& silent)> ready;
    std::function<void(Failure)> failed;  // instead of `ready`: one of them can't start
    std::function<void(NodeId)> up;       // a replica is ready; called each time
    std::function<void(NodeId, const ReplicaProcess::End&)> lost;  // a replica ended by itself
  };

  /// Fails if a folder or port is not available.
  static Result<std::unique_ptr<Cluster>> open(host::EventLoop& loop, host::ProcessGuard& guard,
                                               host::Log& log, ClusterOptions options,
                                               Events events);
  ~Cluster() override;  // kills all running replicas

  void start();
  /// Stops all replicas in order. Calls `stopped` when none is left.
  void stop(std::function<void()> stopped);
  /// Kills the replicas that are still stopping.
  void kill_all();
  /// Those of the replicas that are ready.
  void reopen_logs();

  Result<> kill(NodeId node) override;
  Result<> pause(NodeId node) override;
  Result<> resume(NodeId node) override;
  void restart(NodeId node, Done done) override;
  Result<> wipe(NodeId node) override;
  bool is_down(NodeId node) const override { return replica(node).is_ending(); }
  bool elects() const override { return plan().phase != host::Phase::two_phase; }
  Duration scenario_leader_timeout() const override {
    return std::chrono::seconds{plan().is_etcd ? 5 : 0};
  }

  /// Starts a node that is no member, with an empty disk. It waits there until it is added. Calls
  /// `done` when it is ready or has failed. From now on the node is part of this cluster.
  void seat(NodeId node, Done done);
  /// Stops the replica, renames its data folder to the first free name of `nodeN.left`,
  /// `nodeN.left.2` and so on, and forgets the replica. Calls `done` when it is down.
  void unseat(NodeId node, Done done);
  bool is_member(NodeId node) const;
  std::vector<NodeId> members() const override;

  std::uint32_t size() const override { return static_cast<std::uint32_t>(seats_.size()); }
  host::EventLoop& loop() const { return loop_; }
  const Plan& plan() const { return options_.plan; }
  const ReplicaProcess& replica(NodeId node) const { return *seats_.at(node.value - 1)->process; }
  /// Null in phases 1 and 2, and without a proxy.
  FaultProxy* links() const { return proxy_.get(); }
  FaultProxy* links() override { return proxy_.get(); }

  void log_event(Level level, std::string_view fields) override;

 private:
  struct Seat {
    std::unique_ptr<ReplicaProcess> process;
    bool start_when_down = false;
    std::vector<Done> waiting;  // called when it is ready
    bool up_once = false;
    bool member = false;         // it is a member, or becomes one
    bool joins = false;          // it is not a founder
    bool is_new = false;         // seat() has emptied its disk, and it has not been ready since
    bool has_lost_disk = false;  // its last start found no data
    Done when_left;              // set: forget it when it is down
  };

  Cluster(host::EventLoop& loop, host::ProcessGuard& guard, host::Log& log, ClusterOptions options,
          Events events);
  Result<> prepare();
  Result<> prepare_data_folders() const;
  Result<> launch(NodeId node);
  void on_ready(NodeId node);
  void on_end(NodeId node, const ReplicaProcess::End& end);
  void log_ready(NodeId node);
  void log_end(NodeId node, const ReplicaProcess::End& end);
  void close_ports_to(NodeId node);
  void on_start_too_long();
  void on_roll_called(const std::vector<NodeId>& silent);
  void settle(Seat& seat, const Result<>& result);
  void fail(Failure failure);
  void check_stopped();
  Seat& seat_of(NodeId node) { return *seats_.at(node.value - 1); }
  void add_seat();
  Result<> recall_members();
  void write_members_file() const;
  Company company_of(NodeId node) const;
  void leave(NodeId node);
  std::uint16_t peer_port(NodeId from, NodeId to) const;

  host::EventLoop& loop_;
  host::ProcessGuard& guard_;
  host::LogWriter log_;
  ClusterOptions options_;
  Events events_;
  std::vector<host::Descriptor> claimed_ports_;
  std::unique_ptr<FaultProxy> proxy_;
  std::vector<std::unique_ptr<Seat>> seats_;
  RollCall roll_call_;
  host::Alarm start_timeout_;
  host::Alarm stop_timeout_;
  std::function<void()> stopped_;
  bool started_ = false;  // all were up once, or one has failed
  bool founded_ = false;  // all were up once, in this run or an earlier one in this folder
  bool stopping_ = false;
};

}  // namespace kv::cluster
