// Decides which nodes a simulated replica finds in its flags, as an operator would write them.
//
// A founder on an empty disk can't know that it had another one. Other founders can tell it, while
// enough of them have their first disks. After that only a member that reaches it in time keeps it
// from founding a second cluster. Where that is not certain, the operator starts it with --join.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "common/core/ids.h"
#include "common/core/quorum.h"
#include "common/core/random.h"

namespace kv::sim {

class Founders {
 public:
  /// If members change, the first call of flags_of() draws how many nodes are founders. Otherwise
  /// all are.
  explicit Founders(bool members_change) : members_change_(members_change) {}

  /// For a start of `self`: the founders, or all other nodes if it is told to join.
  std::vector<NodeId> flags_of(NodeId self, std::uint32_t nodes, std::uint64_t seed) {
    if (count_ == 0) {
      count_ = members_change_ ? static_cast<std::uint32_t>(Random{seed}.between(1, nodes)) : nodes;
    }
    const bool as_at_first =
        reached_.contains(self) || lost_.size() <= (count_ == 1 ? 0 : majority(count_ - 1));
    std::vector<NodeId> named;
    for (std::uint32_t node = 1; node <= (as_at_first ? count_ : nodes); ++node) {
      if (as_at_first || node != self.value) {
        named.push_back({node});
      }
    }
    return named;
  }

  void lose_disk(NodeId node) {
    reached_.erase(node);
    if (node.value <= count_) {
      lost_.insert(node);
    }
  }
  /// See Protocol::will_be_reached().
  void will_be_reached(NodeId node) {
    if (lost_.contains(node)) {
      reached_.insert(node);
    }
  }

 private:
  const bool members_change_;
  std::uint32_t count_ = 0;   // nodes 1 to this one
  std::set<NodeId> lost_;     // founders that lost their first disks
  std::set<NodeId> reached_;  // of them: a member has reached their current disk
};

}  // namespace kv::sim
