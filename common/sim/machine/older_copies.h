// Checks rule 5 of common/replica/members/disk_identity.h. Suppose that a peer restarts on an older
// copy of its disk. A replica that has seen the newer state must not accept that peer. Also, a disk
// that has lost nothing must never be mistaken for an older copy.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "common/core/ids.h"
#include "common/replica/members/disk_identity.h"
#include "common/sim/world.h"

namespace kv::sim {

class OlderCopies {
 public:
  /// Call this function when a process of `node` starts. It forgets which starts the previous
  /// process knew of, because that knowledge may not have reached the disk.
  void restart(NodeId node) {
    own_.erase(node);
    known_.erase(node);
  }

  /// Call it when the node's disk is wiped or rolled back, so that it has no record of the node's
  /// last start.
  void lose_disk(NodeId node) {
    damaged_.insert(node);
    if (const auto own = own_.find(node); own != own_.end()) {
      lost_.insert(own->second.id);
    }
  }

  /// Call it after each step of `node`, whose current start is `own`. `start_of(other)` must return
  /// the last start of `other` that `node` knows.
  template <typename StartOf>
  std::optional<Violation> check(NodeId node, const DiskStart& own, const StartOf& start_of) {
    const DiskStart before = std::exchange(own_[node], own);
    if (before.id != own.id) {
      known_.erase(node);  // the node's role has restarted
    } else if (before.disk != own.disk && !damaged_.contains(node)) {
      return Violation{.invariant = "an_intact_disk_is_no_older_copy",
                       .detail = "node " + std::to_string(node.value) +
                                 " changed its disk ID, although its disk has lost nothing"};
    }
    for (const NodeId other : damaged_) {
      const DiskStart now = other == node ? DiskStart{} : start_of(other);
      const DiskStart last = std::exchange(known_[node][other], now);
      if (lost_.contains(last.id) && now.disk == last.disk && !lost_.contains(now.id)) {
        return Violation{.invariant = "an_older_copy_is_refused",
                         .detail = "node " + std::to_string(node.value) +
                                   " accepts an older copy of the disk of node " +
                                   std::to_string(other.value)};
      }
    }
    return std::nullopt;
  }
  std::optional<Violation> check(NodeId node, const DiskIdentity& identity) {
    return check(node, identity.start_of(node),
                 [&identity](NodeId other) { return identity.start_of(other); });
  }

 private:
  std::map<NodeId, DiskStart> own_;
  /// For each node, the last start that it knows of each node whose disk was lost or rolled back.
  std::map<NodeId, std::map<NodeId, DiskStart>> known_;
  std::set<NodeId> damaged_;
  std::set<std::uint64_t> lost_;  // the IDs of starts that their nodes' disks no longer have
};

}  // namespace kv::sim
