// A protocol whose cluster the simulated operator can run. The protocol's replicas must implement
// kv::Members.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "common/replica/members/disk_identity.h"
#include "common/sim/protocol.h"

namespace kv::sim {

class OperatedProtocol : public Protocol {
 public:
  struct Flags {
    /// The cluster's first members. For a node that joins later, the peers that it contacts.
    std::vector<NodeId> nodes;
    std::uint64_t seed = 0;
    FeatureLevel feature_level_max = newest_feature_level;
  };
  using FlagsOf = std::function<Flags(NodeId self, std::uint64_t seed)>;

  /// If `operated` is false, the run has no operator.
  explicit OperatedProtocol(bool operated) : operated_(operated), changes_members_(operated) {}
  bool operated() const { return operated_; }
  /// Makes the run's operator a RestoreDrill, which restores a lost cluster from a backup. Call it
  /// before the run.
  void operate_by_restores() { operated_ = restores_ = true; }
  bool restores() const { return restores_; }
  /// Call it when the RestoreDrill has ended, and the run continues on the restored cluster.
  void end_restores() { restores_ = false; }
  /// Whether the protocol was created for an operator who keeps changing the members.
  bool changes_members() const { return changes_members_; }
  void take_flags_from(FlagsOf flags_of) { flags_of_ = std::move(flags_of); }

  // The next three functions help to decide whether a run's faults were so severe that the cluster
  // need not recover (see excuse.h). The operator never sees their results.

  /// Returns the lists of voters from which this replica needs a quorum, now or later, oldest
  /// first. The result is empty if the replica can't tell. The result changes only when
  /// Members::members_version() does.
  virtual std::vector<DisksOfCluster> voters_in_use(const Replica& replica) const = 0;
  /// Returns false if a single disk has all data, and its member can force the other members out.
  virtual bool needs_majority() const { return true; }
  /// Whether the replica would answer reads from its own store without asking its peers, as long as
  /// it has a lease.
  virtual bool reads_alone(const Replica&) const { return false; }

 protected:
  /// Whether a starting replica may get random limits, which are small enough for the simulated
  /// load to hit them.
  bool has_drawn_limits() const { return changes_members_ || restores_; }

  /// Returns a node's flags. Call it from make(), with the same arguments. Without an operator, the
  /// flags always name all nodes as the cluster's first members.
  Flags flags_of(NodeId self, std::uint32_t nodes, std::uint64_t seed) const {
    if (operated_) {
      return flags_of_(self, seed);
    }
    return {.nodes = first_nodes(nodes), .seed = seed};
  }

 private:
  bool operated_;
  bool changes_members_;
  bool restores_ = false;
  FlagsOf flags_of_;
};

}  // namespace kv::sim
