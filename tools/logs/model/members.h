// Tracks the members of a run, and which majorities a decision needs. The step-by-step output,
// `quintet compare` and `quintet trace` all take their member counts from here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "tools/logs/model/fault.h"
#include "tools/logs/model/step.h"

namespace kv::logs {

/// The nodes that vote on one decision. The decision needs a majority of each member list in
/// `lists`. Raft has two lists while its members change. `lists` is empty if the logs don't name
/// the voters.
struct Voters {
  std::vector<NodeSet> lists{};

  bool is_majority(const NodeSet& nodes) const;
};

/// Parses the log field `members`. In Paxos, "1,2,3.4" lists the nodes 1, 2 and 3, and ".4" is node
/// 3's incarnation number. In Raft, "1,2,3 from 3,4,5 learners 6" means that the voters are
/// changing from 3,4,5 to 1,2,3, and that node 6 does not vote.
Voters voters_in(const Step& step);
/// Returns the nodes 1 to `count`, but at most 64 nodes.
NodeSet nodes_up_to(std::uint64_t count);
/// Returns the nodes that are in both sets.
NodeSet common_nodes(const NodeSet& some, const NodeSet& others);

class Members {
 public:
  /// Only this many of the latest member lists are kept. In Raft, the limit applies to each node.
  static constexpr std::size_t lists_max = 100;

  /// Pass the lines of the cluster and of the servers in time order.
  void observe(const Step& step);

  /// The newest member list. It is empty until a log line names the members.
  const NodeSet& now() const { return now_; }
  /// Returns the nodes whose votes `leader` counts. In Raft they depend on the time `at`, and in
  /// Paxos on `slot`.
  Voters voters(std::uint32_t leader, Micros at, std::uint64_t slot) const;

 private:
  void on_cluster(const Step& step);
  void on_two_phase(const Step& step);
  void on_paxos(const Step& step);
  void on_raft(const Step& step);
  void renew(std::uint64_t version, const NodeSet& nodes);

  NodeSet now_;
  /// The version of now_: the member list's number in 2PC, its first slot in Paxos, or the term in
  /// Raft.
  std::uint64_t version_ = 0;
  std::uint64_t last_logged_ = 0;  // 2PC: the highest number of a member list logged so far
  bool is_founded_ = false;
  /// Paxos: maps a slot to the member list that applies from that slot on.
  std::map<std::uint64_t, NodeSet> from_slot_;
  /// Raft: for each leader, maps a time to the member lists that apply from that time on.
  std::map<std::uint32_t, std::map<Micros, Voters>> of_leader_;
};

}  // namespace kv::logs
