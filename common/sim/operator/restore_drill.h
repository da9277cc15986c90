// A simulated person who restores a lost cluster from a backup, at three in the morning.
//
// Some machines have lost their disks and booted empty, and others still run the old cluster. The
// operator goes from machine to machine, and makes one mistake in most runs. All replicas always
// have the same flags: --join, and --peers with all nodes. After the last fault the operator
// follows the advice that the replicas print. The run fails
// - if two independent stores answer clients (see store_probes.h);
// - if a restore without a mistake needs any advice;
// - if following the advice does not lead to one store that answers at every node.
//
// If a scenario follows the restore, the operator finally stops all nodes. The simulator starts
// them again, with the drill's flags and connections.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/sim/machine/connections.h"
#include "common/sim/operator/operator_driver.h"
#include "common/sim/operator/store_probes.h"

namespace kv::sim {

inline constexpr const char* restores_help =
    "the cluster is lost, and an operator restores it from a backup, with mistakes";

/// Returns the traits of runs with a RestoreDrill: which clusters and faults a seed may draw, and
/// which rare branches of the code the runs must reach.
ProtocolTraits traits_of_restores(const ProtocolTraits& usual);
/// Returns the traits for drawing a scenario that follows the restore.
ProtocolTraits traits_after_restore(ProtocolTraits usual);
/// Adapts a random scenario to a RestoreDrill. The result keeps only the faults that end soon and
/// damage no disk, because the drill itself decides which disks are lost.
Scenario scenario_of_restores(Scenario drawn);

class RestoreDrill final : public OperatorDriver {
 public:
  /// `world`, `protocol` and `nodes` must outlive this object.
  RestoreDrill(World& world, OperatedProtocol& protocol,
               const std::vector<std::unique_ptr<Node>>& nodes, const Scenario& scenario,
               Callbacks callbacks);

  void handle(const Event& event) override;
  void observe(NodeId id) override;
  void on_fault(std::uint32_t index, const Fault& fault, NodeId id) override;
  void begin_repair(Duration within) override;
  bool has_connections() const override { return true; }
  bool has_one_cluster() const override { return false; }

  // The next two functions are for the OperatedCluster that takes over after the drill.
  Connections& connections() { return connections_; }
  OperatedProtocol::Flags flags_of(NodeId self, std::uint64_t seed);

 private:
  enum class Mistake : std::uint8_t {
    none,
    /// The operator forgets --peers when restoring some or all of the nodes.
    no_peers,
    two_backups,
    one_member_alone,
    forgets_a_machine,
    twice,
  };
  struct Directory {
    /// The cluster's first members. Empty if the directory began empty, so that its node must join.
    std::vector<NodeId> founders;
    std::string restored_from;
    bool is_restored_alone = false;  // the directory was restored without --peers
  };
  struct Machine {
    Directory directory;
    bool is_stopped = false;
    bool names_only_itself = false;  // the node's --peers has no other node
    bool start_was_refused = false;
  };

  // These functions destroy the old cluster, and then restore the backup machine by machine. This
  // stage ends when the operator believes that the restore is complete, even after a mistake.
  void plan_disaster();
  void plan_restores();
  void plan_round(std::size_t machines);
  void look();
  bool is_done() const;
  void hand_over();

  // These functions correct a mistaken restore, by following the advice in the replicas' error
  // messages.
  bool follow_advice();
  bool follow_refusal_of_start(NodeId id);
  bool bring_into(const std::vector<NodeId>& cluster);
  bool found_anew();
  std::vector<NodeId> surviving_cluster() const;
  std::string mismatch_at(NodeId id) const;
  std::optional<MemberList> status(NodeId id) const;

  // The commands that the operator types.
  void stop(NodeId id);
  void start(NodeId id);
  void empty(NodeId id);
  void restore(NodeId id, const Directory& directory);
  void restore_correctly(NodeId id);
  void log_command(std::string_view verb, NodeId on);

  void write_directory(NodeId id, const Directory& directory);
  std::vector<NodeId> named_by(NodeId id) const;
  Node& node(NodeId id) const { return *nodes_.at(id.value - 1); }
  Machine& machine(NodeId id) { return machines_.at(id.value - 1); }
  const Machine& machine(NodeId id) const { return machines_.at(id.value - 1); }

  World& world_;
  OperatedProtocol& protocol_;
  const std::vector<std::unique_ptr<Node>>& nodes_;
  const Callbacks callbacks_;
  Random random_;
  std::vector<NodeId> all_;
  std::vector<Machine> machines_;
  Connections connections_;
  StoreProbes probes_;
  const bool hands_over_;
  /// The operator waits this long before reading the replicas' error messages. The replicas can
  /// reconnect and elect a leader in that time, so their messages are not outdated.
  const Duration reads_advice_after_;
  bool has_stopped_all_ = false;
  const Mistake mistake_;
  const FeatureLevel feature_level_;  // the feature level of the backups
  std::deque<std::function<void()>> plan_;
  Instant acts_at_{};
  Instant repair_until_ = never;
  std::string last_command_;
};

}  // namespace kv::sim
