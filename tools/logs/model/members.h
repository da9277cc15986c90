// Who the members of a run are, and whose majority counts for a decision. The steps, the
// comparison and the traces take their counts from here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "tools/logs/model/fault.h"
#include "tools/logs/model/step.h"

namespace kv::logs {

/// A decision needs a majority of each list. Raft has two while its members change. There is none
/// if the logs don't name them.
struct Voters {
  std::vector<NodeSet> lists{};

  bool is_majority(const NodeSet& nodes) const;
};

/// Nodes 1 to `count`, and at most 64.
NodeSet nodes_up_to(std::uint64_t count);
/// The nodes that are in both.
NodeSet common_nodes(const NodeSet& some, const NodeSet& others);

class Members {
 public:
  static constexpr std::size_t lists_max = 100;  // it keeps the latest; in Raft, of each node

  /// Give it the lines of the cluster and of the servers, in the order of their times.
  void see(const Step& step);

  /// The newest list. Empty until a line has one.
  const NodeSet& now() const { return now_; }
  /// Those that this leader counts at that time. In Paxos the slot decides instead.
  Voters voters(std::uint32_t leader, Micros at, std::uint64_t slot) const;

 private:
  void see_cluster(const Step& step);
  void see_two_phase(const Step& step);
  void see_paxos(const Step& step);
  void see_raft(const Step& step);
  void renew(std::uint64_t version, const NodeSet& nodes);

  NodeSet now_;
  std::uint64_t version_ = 0;      // of now_: its number, first slot or term
  std::uint64_t last_logged_ = 0;  // two-phase commit: the highest number of a list
  bool is_founded_ = false;
  std::map<std::uint64_t, NodeSet> from_slot_;                   // Paxos
  std::map<std::uint32_t, std::map<Micros, Voters>> of_leader_;  // Raft: from that time on
};

}  // namespace kv::logs
