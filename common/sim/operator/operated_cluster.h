// Connects the simulated Operator to a run. The operator's commands act on the simulated nodes, and
// the nodes start with the flags that the operator would write. After the last fault, every member
// must answer in time, unless the faults were too severe for a recovery (see excuse.h).
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "common/sim/machine/connections.h"
#include "common/sim/machine/node.h"
#include "common/sim/operator/excuse_finder.h"
#include "common/sim/operator/operator.h"
#include "common/sim/operator/operator_driver.h"

namespace kv::sim {

/// The simulator stops losing messages halfway through repair_time_max, so that a correct cluster
/// can finish its repair. A cluster that loses messages and also has small limits can fall behind
/// its clients, and then all requests time out.
inline constexpr Duration lossless_repair_time = repair_time_max / 2;

class RestoreDrill;

class OperatedCluster final : public OperatorDriver, private Console {
 public:
  /// `world`, `protocol` and `nodes` must outlive this object.
  OperatedCluster(World& world, OperatedProtocol& protocol,
                  const std::vector<std::unique_ptr<Node>>& nodes, const OperatorHabits& habits,
                  Callbacks callbacks);

  /// Takes over the stopped cluster that `drill` has restored from a backup. `drill` must outlive
  /// this object. The drill has already chosen the first members and their addresses. So
  /// OperatorHabits::founders must be 0, and has_addresses must be false.
  void take_over(RestoreDrill& drill);

  void handle(const Event& event) override;
  void observe(NodeId node) override;
  void on_fault(std::uint32_t index, const Fault& fault, NodeId node) override;
  void will_be_reached(NodeId node) override { machine(node).is_reached = true; }
  void begin_repair(Duration within) override;
  bool has_connections() const override { return connections_ != nullptr; }
  Excuse excuse() const override { return excuse_; }
  bool is_void() const override { return finder_.for_wrong_answers() != Excuse::none; }
  bool has_one_cluster() const override { return true; }

 private:
  enum class Flags : std::uint8_t { undecided, founder, join, restored };
  struct Machine {
    Flags flags = Flags::undecided;  // which flags the node's current directory is started with
    Flags flags_at_last_start = Flags::undecided;
    std::uint64_t first_seed = 0;
    std::uint64_t emptied_disk = 0;  // the disk ID of the node's directory before it was emptied
    Instant emptied_until{};         // until this time, messages with the old disk ID may arrive
    bool is_reached = false;
    bool was_refused = false;
    std::vector<std::uint32_t> deaths;  // the faults that keep the node down for good
  };
  struct Change {
    RequestId id;
    NodeId at;
    MemberChange what;
    Instant asked{};
    /// The newest member list that was committed when the change was requested.
    DisksOfCluster newest;
  };

  NodeStatus status(NodeId id) const override;
  void stop(NodeId id) override;
  void start(NodeId id) override;
  void start_empty(NodeId id) override;
  void change(NodeId at, std::uint64_t number, const MemberChange& change) override;
  void request(NodeId at, std::uint64_t number, const Command& command) override;

  void connect_nodes();
  void look();
  void empty_damaged_replicas();
  void on_emptied(NodeId id);
  DisksOfCluster newest_list() const;
  void check_done(const Change& change);
  OperatedProtocol::Flags flags_of(NodeId self, std::uint64_t seed);
  void strike_during_change(NodeId at, const MemberChange& change);
  void log_command(std::string_view verb, NodeId on, NodeId at = {});
  void record_excuse(Excuse excuse);
  Node& node(NodeId id) const { return *nodes_.at(id.value - 1); }
  Machine& machine(NodeId id) { return machines_.at(id.value - 1); }

  World& world_;
  OperatedProtocol& protocol_;
  const std::vector<std::unique_ptr<Node>>& nodes_;
  const OperatorHabits habits_;
  const Callbacks callbacks_;
  Random random_;
  std::vector<Machine> machines_;
  ExcuseFinder finder_;
  Operator operator_;
  RestoreDrill* drill_ = nullptr;
  std::unique_ptr<Connections> own_connections_;
  Connections* connections_ = nullptr;  // own_connections_, those of the drill, or null
  bool awaits_damage_ = habits_.awaits_damage;
  const bool strikes_;  // in this run, nodes crash during changes of the members
  /// True if a crash during a change of the members may still wipe a disk at random. That happens
  /// at most once in a run.
  bool strike_loses_disk_;
  Change last_change_;
  Instant repair_until_ = never;
  Excuse excuse_ = Excuse::none;
};

}  // namespace kv::sim
