// Decides whether a set of acceptors is a majority (Paxos Made Simple, 2.2).
//
// The log can change its own acceptors (the end of section 3), so each slot has its own voters.
// quorums.cc has the rule. leader/quorum_voters.cc numbers the voters of the configurations.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/core/ids.h"
#include "phase4_paxos/ballot.h"
#include "phase4_paxos/members/configuration.h"

namespace kv::paxos {

/// A set of acceptors. Bit i stands for Quorums::voters()[i].
using VoterSet = std::uint64_t;

/// The set that has only Quorums::voters()[index].
constexpr VoterSet voter_bit(std::size_t index) {
  return VoterSet{1} << index;
}
/// The index of the first voter in `voters`; 64 if the set is empty.
constexpr std::size_t voter_index(VoterSet voters) {
  return static_cast<std::size_t>(std::countr_zero(voters));
}

/// The voters of all configurations that decide slots from a certain one on.
class Quorums {
 public:
  /// A node whose disk is being replaced has two voters: the old acceptor and the new one.
  struct VoterId {
    NodeId node;
    std::uint64_t incarnation = 0;

    friend auto operator<=>(const VoterId&, const VoterId&) = default;
  };

  Quorums() = default;
  Quorums(const Configurations& configurations, Slot from);

  /// Whether `voters` contain a majority of the voters of `slot`.
  bool is_majority(Slot slot, VoterSet voters) const;
  /// Whether they do so for `slot` and for all known slots after it.
  bool is_majority_from(Slot slot, VoterSet voters) const;

  /// All voters, sorted by node and incarnation.
  const std::vector<VoterId>& voters() const { return voters_; }
  /// Their nodes, each once.
  const std::vector<NodeId>& nodes() const { return nodes_; }
  /// All voters of that node; 0: none.
  VoterSet of(NodeId node) const;
  /// The set that has only that acceptor; 0: it is no voter.
  VoterSet of(NodeId node, std::uint64_t incarnation) const;
  VoterSet everyone() const {
    return voters_.size() == 64 ? ~VoterSet{} : (VoterSet{1} << voters_.size()) - 1;
  }

  /// The number of the last configuration that this object knows.
  std::uint64_t last_configuration() const { return last_configuration_; }
  /// False if a change of members was applied after this object was made.
  bool includes_latest(const Configurations& configurations) const {
    return configurations.latest().number == last_configuration_;
  }

 private:
  /// The acceptors of the slots from `from` on, until the next set begins.
  struct AcceptorSet {
    Slot from;
    VoterSet voters = 0;
    std::size_t size = 0;
  };
  static bool has_majority(const AcceptorSet& acceptors, VoterSet voters);

  std::vector<VoterId> voters_;
  std::vector<NodeId> nodes_;
  std::vector<AcceptorSet> sets_;  // sorted by `from`
  std::uint64_t last_configuration_ = 0;
};

}  // namespace kv::paxos
