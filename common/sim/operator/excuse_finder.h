// Watches a run with an operator for excuses: events after which the cluster need not recover
// (excuse.h lists them). The ExcuseFinder sees the state of all nodes, and changes nothing.
//
// Only a fault counts as the loss of a disk. The operator may empty a node's directory after the
// cluster has removed that node. If the cluster then still needs the directory, that is a bug, and
// the run fails.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "common/sim/operator/excuse.h"
#include "common/sim/operator/operated_protocol.h"

namespace kv::sim {

class ExcuseFinder {
 public:
  ExcuseFinder(const OperatedProtocol& protocol, std::uint32_t founders)
      : protocol_(protocol), founders_(founders) {}

  /// Call it after each step of that node. `replica` must implement Members, or be null if the node
  /// is down.
  void observe(NodeId node, const Replica* replica);
  /// Call it when a fault has emptied, damaged or rolled back the node's disk, or has killed the
  /// node's machine for good.
  void lose_disk(NodeId node, bool is_rolled_back);
  /// Call it when the operator empties the node's directory. Decides whether the old disk counts as
  /// lost. Lost disks can excuse a run: if a member list has too many of them, the run passes even
  /// though the cluster does not recover.
  ///
  /// - If a member list in use still has the disk's ID, the disk does not count as lost. The
  ///   cluster has reported the node as removed, so if it still needs the disk, that is a bug,
  ///   and the run must fail.
  /// - If no such list has the ID, the disk counts as lost. Messages that the node sent earlier may
  ///   still arrive, and get the ID added to a list. The protocol can't know that the disk is gone
  ///   by then, so it is not to blame.
  void give_up_disk(NodeId node);
  /// Call it when a fault or the operator replaces the node's directory.
  void replace_directory(NodeId node);
  /// Call it when the node starts with the flags of a founder, one of the cluster's first members.
  /// `is_reached` is true if a running member knows the node's former disk ID, and will connect to
  /// the node at once.
  void start_as_founder(NodeId node, bool is_reached);
  /// Call it when leases can no longer be trusted: the operator has used --force, or a clock is too
  /// inaccurate.
  void void_leases() { leases_are_void_ = true; }

  /// Returns the disk ID of the node's directory, or 0 if it has none yet.
  std::uint64_t disk_of(NodeId node) const {
    return seen_.contains(node) ? seen_.at(node).disk : 0;
  }
  /// Returns the event after which wrong answers are not the protocol's fault, or Excuse::none.
  /// After such an event, the rest of the run proves nothing.
  Excuse for_wrong_answers() const { return for_wrong_answers_; }
  /// Whether so few disks are left that no operator could repair the cluster.
  bool lacks_disks() const;

 private:
  struct Seen {
    const Replica* replica = nullptr;
    std::uint64_t version = 0;  // Members::members_version()
    std::uint64_t disk = 0;
    DiskMemberState state = DiskMemberState::founding;
    std::vector<DisksOfCluster> lists;
    std::uint64_t oldest = 0;  // the replica needs no member list with a lower version
    bool may_found_again = false;
    /// True if the replica has waited to be added to a cluster. Such a replica founds no cluster.
    bool has_waited = false;
  };

  void look_for_founding(const Seen& seen, std::uint64_t cluster);
  void look_for_removal(const DisksOfCluster& before, const DisksOfCluster& after);
  void look_for_return();
  void look_for_lost_data(const Seen& seen);
  bool may_be_revived(const DisksOfCluster& list) const;
  std::size_t disks_needed(const DisksOfCluster& list) const;
  const Seen* holder_of(const DiskOfMember& member) const;
  bool is_lost(const DiskOfMember& member) const;
  bool lacks_disks(const DisksOfCluster& list) const;
  std::uint64_t oldest_version_in_use() const;
  std::vector<DisksOfCluster> lists_in_use() const;

  const OperatedProtocol& protocol_;
  /// The cluster's first members are nodes 1 to this number.
  const std::uint32_t founders_;
  std::map<NodeId, Seen> seen_;
  std::set<std::uint64_t> lost_;
  std::set<std::uint64_t> rolled_back_;
  std::set<NodeId> lost_founders_;      // founders that have lost a disk through a fault
  std::set<NodeId> replaced_founders_;  // founders that no longer run on their first directory
  DisksOfCluster newest_;  // the newest member list that has been in force at any member
  /// The member lists that resulted from forced removals, which took out at least half of the
  /// members.
  std::vector<DisksOfCluster> forced_;
  std::uint64_t cluster_ = 0;
  bool leases_are_void_ = false;
  Excuse for_wrong_answers_ = Excuse::none;
};

}  // namespace kv::sim
