// The members of the cluster, and their quorums.
//
// Raft 6: during a change the configuration is joint. Then every decision needs a majority of the
// old voters and a majority of the new ones.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <boost/container/small_vector.hpp>

#include "common/core/ids.h"
#include "common/core/quorum.h"
#include "common/replica/members/disk_identity.h"

namespace kv::raft {

inline constexpr std::size_t members_max = 32;

/// What the log says about a member, besides its vote.
using MemberFacts = DiskOfMember;

struct Membership {
  std::vector<NodeId> voters;
  std::vector<NodeId> outgoing;    // the old voters during a joint change; otherwise empty
  std::vector<NodeId> learners;    // receive everything and have no vote
  std::vector<MemberFacts> facts;  // about members with known disks or addresses
  std::uint64_t cluster = 0;       // the cluster's ID, drawn by the first leader; 0: none yet
  FeatureLevel feature_level = first_feature_level;

  bool operator==(const Membership&) const = default;
  static void fields(auto& self, auto& visit) {
    visit("voters", self.voters);
    visit("outgoing", self.outgoing);
    visit("learners", self.learners);
    visit("facts", self.facts);
    visit("cluster", self.cluster);
    visit("feature_level", self.feature_level);
  }

  bool joint() const { return !outgoing.empty(); }
  bool votes(NodeId node) const {
    return std::ranges::contains(voters, node) || std::ranges::contains(outgoing, node);
  }
  bool has_learner(NodeId node) const { return std::ranges::contains(learners, node); }
  bool includes(NodeId node) const { return votes(node) || has_learner(node); }
  /// Returns null if nothing is known about `node`.
  const MemberFacts* facts_of(NodeId node) const;
  /// Returns 0 if the disk is not known.
  std::uint64_t disk_of(NodeId node) const;
  /// A vote or an acknowledgement counts only if it comes from the disk in this list.
  bool accepts_disk(NodeId node, std::uint64_t disk) const;
  /// Returns all members except `self`, sorted, each once.
  std::vector<NodeId> others(NodeId self) const;
  /// Converts it to a member list with this version.
  DisksOfCluster as_list(std::uint64_t version) const;
  /// Formats it for log lines: "1,2,3", or "1,2,3 from 3,4,5 learners 6".
  std::string text() const;

  /// Copies what `known` says about the cluster and its members, where this list lacks it.
  void keep_facts_of(const Membership& known);
  /// Forgets removed members, so that a new node with the same number is not compared with an old
  /// disk.
  void drop_facts_of_former_members();

  /// Returns whether the nodes for which `yes(node)` is true form a quorum.
  template <typename Yes>
  bool has_quorum(Yes yes) const {
    return has_majority(voters, yes) && (outgoing.empty() || has_majority(outgoing, yes));
  }

  /// Returns the highest value that a quorum has reached. `of(node)` gives the value of a node.
  template <typename Of>
  auto quorum_value(Of of) const {
    auto value = majority_value(voters, of);
    return outgoing.empty() ? value : std::min(value, majority_value(outgoing, of));
  }

 private:
  template <typename Yes>
  static bool has_majority(const std::vector<NodeId>& nodes, Yes yes) {
    return static_cast<std::size_t>(std::ranges::count_if(nodes, yes)) >= majority(nodes.size());
  }

  template <typename Of>
  static auto majority_value(const std::vector<NodeId>& nodes, Of of) {
    using Value = decltype(of(NodeId{}));
    boost::container::small_vector<Value, 8> highest;  // sorted
    for (const NodeId node : nodes) {
      const Value value = of(node);
      highest.push_back(value);
      for (std::size_t i = highest.size() - 1; i > 0 && highest[i - 1] < value; --i) {
        std::swap(highest[i - 1], highest[i]);
      }
    }
    return nodes.empty() ? Value{} : std::max(Value{}, highest[majority(nodes.size()) - 1]);
  }
};

/// Returns a configuration in which all nodes vote.
Membership voters_only(std::vector<NodeId> members);

/// Returns why a change to `membership` is not possible, or nothing if it is.
std::optional<std::string_view> refusal_of(const Membership& membership);

}  // namespace kv::raft
