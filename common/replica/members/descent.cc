#include "common/replica/members/descent.h"

#include <algorithm>

#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "common/replica/members/member_rules.h"

namespace kv {
namespace {

constexpr const char* two_clusters_advice =
    " are of different clusters, and one began with a restore. Choose the cluster whose data you "
    "want; it may accept no writes while it lacks members. Start the other cluster's replicas with "
    "--join and an "
    "empty --data, and `quintet ctl replace` them. Only if too few members are left for that, ";

/// True if `founder` was restored from a backup and has no cluster yet, while `other` belongs to a
/// cluster that `founder` did not found. The two must not talk. The other cluster's member list
/// does not name the founder's disk ID, so DiskIdentity would conclude that the founder has lost
/// its disk, and would make it wait forever.
bool meets_survivor(const PeerDescent& founder, const PeerDescent& other) {
  const DisksOfCluster& list = other.handshake.list;
  if (founder.restored_from.empty() || founder.handshake.list.cluster != 0 ||
      founder.handshake.state == DiskMemberState::waiting || list.cluster == 0) {
    return false;
  }
  const DiskOfMember* const listed = list.find(founder.node);
  const bool is_awaited =
      listed != nullptr && listed->disk == 0 && other.restored_from == founder.restored_from;
  return !is_awaited && (listed == nullptr || listed->disk != founder.handshake.disk);
}

bool is_of_another_restore(const PeerDescent& founder, const PeerDescent& other) {
  return !founder.restored_from.empty() &&
         has_met_other_disks(founder.node, founder.handshake, other.node, other.handshake);
}

std::string why_other_backups(const PeerDescent& caller, const PeerDescent& own) {
  const auto backup_of = [](const PeerDescent& founder) {
    return founder.restored_from.empty() ? "no backup" : founder.restored_from;
  };
  return " was founded from " + backup_of(caller) + ", " + node_text(own.node) + " from " +
         backup_of(own) +
         ": restore the same file with the same flags at all founders, and stop the replicas of "
         "the old cluster. A new member needs --join and an empty --data";
}

std::string why_other_clusters(NodeId restored, NodeId survivor) {
  return " are of different clusters: " + node_text(restored) +
         " was restored to found a new one. If the old cluster is lost, stop " +
         node_text(survivor) + ", and restore there too. If not, start " + node_text(restored) +
         " with --join and an empty --data, and `quintet ctl replace` it";
}

std::string numbers_of(const std::vector<NodeId>& nodes) {
  return joined(transformed(nodes, &NodeId::value), ",");
}

}  // namespace

bool has_met_other_disks(NodeId founder, const Handshake& own, NodeId other, const Handshake& its) {
  const auto its_disk_of = [&](NodeId node) {
    const DiskOfMember* const member = its.list.find(node);
    return node == other ? its.disk : member == nullptr ? 0 : member->disk;
  };
  const bool is_listed = its.list.cluster != 0 && its_disk_of(founder) == own.disk;
  if (own.list.cluster != 0 || own.state == DiskMemberState::waiting ||
      its.state == DiskMemberState::waiting || is_listed) {
    return false;
  }
  return std::ranges::any_of(own.list.members, [&](const DiskOfMember& met) {
    return met.disk != 0 && its_disk_of(met.node) != 0 && its_disk_of(met.node) != met.disk;
  });
}

Result<> check_same_backup(const PeerDescent& caller, const PeerDescent& own) {
  const std::uint64_t cluster = own.handshake.list.cluster;
  const std::string and_this = " and " + node_text(own.node);
  if (cluster != 0 && caller.handshake.list.cluster != 0) {
    const bool is_any_restored = !caller.restored_from.empty() || !own.restored_from.empty();
    return cluster != caller.handshake.list.cluster && is_any_restored
               ? Error{and_this + two_clusters_advice + std::string{restore_all_again}}
               : Result<>{};
  }
  const bool have_other_backups =
      caller.is_founder && own.is_founder && caller.restored_from != own.restored_from;
  if (have_other_backups && !caller.restored_from.empty() && !own.restored_from.empty()) {
    return Error{why_other_backups(caller, own)};
  }
  if (meets_survivor(own, caller)) {
    return Error{and_this + why_other_clusters(own.node, caller.node)};
  }
  if (meets_survivor(caller, own)) {
    return Error{and_this + why_other_clusters(caller.node, own.node)};
  }
  if (have_other_backups) {
    return Error{why_other_backups(caller, own)};
  }
  if (is_of_another_restore(caller, own) || is_of_another_restore(own, caller)) {
    return Error{
        and_this +
        " are of different restores: a founder was restored again while others ran. If the "
        "cluster has taken writes since, start each node that it refuses with --join and an "
        "empty --data, and `quintet ctl replace` it. Otherwise " +
        std::string{restore_all_again}};
  }
  return {};
}

std::string mismatch_of_founders(const std::vector<NodeId>& callers, NodeId self,
                                 const std::vector<NodeId>& own, bool is_restored) {
  const std::string difference = " with --peers of nodes " + numbers_of(callers) + ", " +
                                 node_text(self) + " with " + numbers_of(own);
  return is_restored
             ? " was restored" + difference +
                   ": restore again at the founder whose --peers were wrong"
             : " was started" + difference +
                   ": give all replicas the same --peers. A new member of a running cluster needs "
                   "--join and an empty --data";
}

Result<> check_lone_restore(NodeId self, const std::string& directory,
                            const std::vector<NodeId>& named, const MemberList& members) {
  const auto is_other = [self](NodeId node) { return node != self; };
  if (std::ranges::none_of(named, is_other) ||
      std::ranges::any_of(members.members, is_other, &Member::node)) {
    return {};
  }
  return Error{
      directory + " was restored without --peers, so " + node_text(self) +
      " is a cluster of its own. But --peers names other nodes. To found a cluster with them, "
      "move the directory away, and restore again with the same --peers at each: that loses "
      "what this node has written since. To keep this store, give --peers only this node, and "
      "give --join; then start the others with --join and an empty --data, and use `quintet ctl "
      "add`"};
}

}  // namespace kv
