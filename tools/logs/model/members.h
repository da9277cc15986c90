// Tracks the members of a run, and which majorities a decision needs. The steps, the comparison and
// the traces take their member counts from here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "tools/logs/model/fault.h"
#include "tools/logs/model/step.h"

namespace kv::logs {

/// The voters of one decision, which needs a majority of each list. Raft has two lists while its
/// members change. `lists` is empty if the logs don't name the voters.
struct Voters {
  std::vector<NodeSet> lists{};

  bool is_majority(const NodeSet& nodes) const;
};

/// Returns the nodes 1 to `count`, but at most 64 nodes.
NodeSet nodes_up_to(std::uint64_t count);
/// Returns the nodes that are in both sets.
NodeSet common_nodes(const NodeSet& some, const NodeSet& others);

class Members {
 public:
  /// Only the latest lists are kept; in Raft, this many for each node.
  static constexpr std::size_t lists_max = 100;

  /// Pass the lines of the cluster and of the servers in time order.
  void see(const Step& step);

  /// The newest member list. It is empty until a log line names the members.
  const NodeSet& now() const { return now_; }
  /// Returns the voters that this leader counts at time `at`. In Paxos they depend on `slot`
  /// instead.
  Voters voters(std::uint32_t leader, Micros at, std::uint64_t slot) const;

 private:
  void see_cluster(const Step& step);
  void see_two_phase(const Step& step);
  void see_paxos(const Step& step);
  void see_raft(const Step& step);
  void renew(std::uint64_t version, const NodeSet& nodes);

  NodeSet now_;
  std::uint64_t version_ = 0;      // the version of now_: its list number, first slot or term
  std::uint64_t last_logged_ = 0;  // two-phase commit: the highest list number in the logs so far
  bool is_founded_ = false;
  std::map<std::uint64_t, NodeSet> from_slot_;  // Paxos: each list, by its first slot
  /// Raft: each leader's lists, by the time from which they apply.
  std::map<std::uint32_t, std::map<Micros, Voters>> of_leader_;
};

}  // namespace kv::logs
