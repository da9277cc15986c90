// The simulated clocks of the nodes, from which each node's ClusterClock makes its stamps.
//
// A minority of the clocks is wrong by up to two days, and jumps all the time. In some runs all
// clocks are also far ahead for a while, and are then corrected, one after another. Reports arrive
// at once, but nodes send them at different times, and some are lost. A node that restarts has
// forgotten its kept time. The clock of a node that is down still reports, without a kept time.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/replica/members/cluster_clock.h"
#include "common/sim/world.h"

namespace kv::dialects_sim {

class Clocks {
 public:
  /// Correct clocks differ by at most this much.
  static constexpr Duration skew_max = std::chrono::milliseconds{4};
  /// After this time, every node has learned of a change of the clocks.
  static constexpr Duration settles_in = ClusterClock::best_for + std::chrono::milliseconds{300};

  /// The clocks may be ahead at some time before `faults_end`.
  Clocks(sim::World& world, std::uint32_t nodes, Instant faults_end);

  /// See LoopEnvironment::stamp(). Sometimes it has no time, as if too few nodes had reported.
  Stamp stamp(NodeId node, FeatureLevel level, std::optional<std::uint64_t> store_ms);
  /// A process of the node has started or ended.
  void set_running(NodeId node, bool runs);

  // For oracles:

  /// The true time of day.
  Duration utc_at(Instant at) const { return utc_at_start_ + at.time_since_epoch(); }
  /// Whether the cluster's time may have jumped forward in this span. Lifetimes then end early.
  bool may_jump(Instant from, Instant to) const;
  /// Whether the cluster's time of day may have been wrong in this span.
  bool may_be_wrong(Instant from, Instant to) const;
  /// Whether the store's time may have been ahead by then, so that it runs slower.
  bool may_be_ahead(Instant at) const { return at >= jumps_at_; }
  /// Whether the store's time may have stood still in this span, because all nodes lost it.
  bool may_stand_still(Instant from, Instant to) const;

 private:
  struct Node {
    Duration error{};
    Duration lag{};  // its clock jumps, and is corrected, so much later than the first
    Instant reports_at{};
    std::optional<ClusterClock> clock;  // nothing while the node is down
    ClockReport sent;
    bool keeps_time = false;
  };

  void add(NodeId id);
  void catch_up();
  ClockReport read(NodeId id, Instant now);
  void send_report(NodeId id, Instant now, double loss);

  sim::World& world_;
  Random random_;
  Duration utc_at_start_;             // a restored cluster continues from the time in its backup
  const std::uint32_t wrong_clocks_;  // the clocks of nodes 1 to this number jump now and then
  std::map<NodeId, Node> nodes_;
  std::vector<NodeId> members_;

  Instant jump_planned_at_ = never;
  Duration ahead_by_{};
  Duration ahead_for_{};
  Instant jumps_at_ = never;
  std::vector<Instant> time_lost_at_;
};

}  // namespace kv::dialects_sim
