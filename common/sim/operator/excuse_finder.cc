#include "common/sim/operator/excuse_finder.h"

#include <algorithm>
#include <utility>

#include "common/core/quorum.h"
#include "common/replica/members/members.h"

namespace kv::sim {
namespace {

bool stays_in(const DisksOfCluster& list, const DiskOfMember& member) {
  const DiskOfMember* const found = list.find(member.node);
  return found != nullptr && (member.disk == 0 || found->disk == member.disk);
}

}  // namespace

void ExcuseFinder::observe(NodeId node, const Replica* replica) {
  Seen& seen = seen_[node];
  const bool is_new = std::exchange(seen.replica, replica) != replica;
  if (replica == nullptr) {
    return;
  }
  const auto& members = dynamic_cast<const Members&>(*replica);
  const std::uint64_t version = members.members_version();
  if (std::exchange(seen.version, version) == version && !is_new) {
    return;
  }
  std::vector<DisksOfCluster> lists = protocol_.voters_in_use(*replica);
  const Handshake handshake = members.members().handshake;
  if (handshake.disk != 0) {
    seen.disk = handshake.disk;
    seen.state = handshake.state;
    seen.has_waited = seen.has_waited || seen.state == DiskMemberState::waiting;
    look_for_founding(seen, handshake.list.cluster);
  }
  if (lists.empty()) {
    return;
  }
  if (!seen.lists.empty() && seen.state == DiskMemberState::member) {
    look_for_removal(seen.lists.back(), lists.back());
  }
  // In a protocol with majority quorums, `seen.oldest` (the version of the oldest member list that
  // the node needs) must never fall. After a restart, a replica may have forgotten that a newer
  // member list was committed, and may report an older list again.
  seen.oldest = std::max(lists.front().version, protocol_.needs_majority() ? seen.oldest : 0);
  if (seen.state == DiskMemberState::member && lists.front().version > newest_.version) {
    newest_ = lists.front();
  }
  seen.lists = std::move(lists);
  look_for_lost_data(seen);
  look_for_return();
}

void ExcuseFinder::lose_disk(NodeId node, bool is_rolled_back) {
  const Seen& seen = seen_[node];
  if (seen.disk != 0) {
    lost_.insert(seen.disk);
  }
  if (seen.disk != 0 && is_rolled_back) {
    rolled_back_.insert(seen.disk);
  }
  if (node.value <= founders_) {
    lost_founders_.insert(node);
  }
  look_for_lost_data(seen);
}

void ExcuseFinder::give_up_disk(NodeId node) {
  const std::uint64_t disk = seen_[node].disk;
  const auto has_disk = [disk](const DisksOfCluster& list) {
    return std::ranges::contains(list.members, disk, &DiskOfMember::disk);
  };
  if (disk != 0 && std::ranges::none_of(lists_in_use(), has_disk)) {
    lost_.insert(disk);
  }
}

void ExcuseFinder::replace_directory(NodeId node) {
  seen_[node] = {};
  if (node.value <= founders_) {
    replaced_founders_.insert(node);
  }
}

/// Notes whether this founder (one of the cluster's first members) may found a second cluster,
/// because it starts on a new directory. The other founders normally prevent that: they refuse a
/// second disk ID for the same node. But enough of them must know the node's first disk ID, and
/// must still have their own disks. Otherwise only a member that connects to the node in time can
/// stop it.
void ExcuseFinder::start_as_founder(NodeId node, bool is_reached) {
  const std::size_t refused_up_to = founders_ == 1 || cluster_ == 0 ? 0 : majority(founders_ - 1);
  if (!is_reached && replaced_founders_.size() > refused_up_to) {
    for (const NodeId each : replaced_founders_) {
      seen_[each].may_found_again = true;
    }
  }
  seen_[node].may_found_again &= !is_reached;
}

void ExcuseFinder::look_for_founding(const Seen& seen, std::uint64_t cluster) {
  if (seen.state != DiskMemberState::member) {
    return;
  }
  if (seen.may_found_again && !seen.has_waited && (cluster == 0 || cluster != cluster_)) {
    for_wrong_answers_ = Excuse::second_founding;
  } else if (cluster != 0) {
    cluster_ = cluster;
  }
}

void ExcuseFinder::look_for_removal(const DisksOfCluster& before, const DisksOfCluster& after) {
  const auto leaves = [&after](const DiskOfMember& member) { return !stays_in(after, member); };
  const auto leaving = static_cast<std::size_t>(std::ranges::count_if(before.members, leaves));
  if (!protocol_.needs_majority() && 2 * leaving >= before.members.size()) {
    forced_.push_back(after);
  }
  for (const DiskOfMember& member : before.members) {
    const Seen* const holder = leaves(member) && leases_are_void_ ? holder_of(member) : nullptr;
    if (holder != nullptr && holder->replica != nullptr &&
        protocol_.reads_alone(*holder->replica)) {
      for_wrong_answers_ = Excuse::forced_removal;
    }
  }
}

/// Detects a split cluster after a removal with --force, which excuses wrong answers. Members that
/// were down during their removal don't know of it when they restart. If they are at least two, and
/// at least half of their old member list, they grant each other read leases. To them, the other
/// members merely seem to be down.
void ExcuseFinder::look_for_return() {
  const auto have_returned = [this](const DisksOfCluster& list, const DisksOfCluster& forced) {
    const auto is_unaware = [&](const DiskOfMember& member) {
      const Seen* const holder = holder_of(member);
      return !stays_in(forced, member) && holder != nullptr && holder->replica != nullptr &&
             !holder->lists.empty() && holder->lists.back().version == list.version;
    };
    const auto unaware = static_cast<std::size_t>(std::ranges::count_if(list.members, is_unaware));
    return list.version < forced.version && unaware > 1 && 2 * unaware >= list.members.size();
  };
  for (const DisksOfCluster& forced : forced_) {
    for (const auto& [node, seen] : seen_) {
      if (!seen.lists.empty() && have_returned(seen.lists.back(), forced)) {
        for_wrong_answers_ = Excuse::forced_removal;
      }
    }
  }
}

/// Detects whether so many disks are lost that wrong answers don't count as a failure. An empty
/// disk does not vote, so a majority of empty disks only stops the cluster. But disks that were
/// rolled back to older copies still vote, and can outvote the current disks. And in a protocol
/// where one disk is enough, a former member with old data can take over once all members are lost.
void ExcuseFinder::look_for_lost_data(const Seen& seen) {
  if (seen.state != DiskMemberState::member) {
    return;
  }
  const std::uint64_t oldest = oldest_version_in_use();
  const auto is_copy = [this](const DiskOfMember& member) {
    const Seen* const holder = holder_of(member);
    return rolled_back_.contains(holder == nullptr ? member.disk : holder->disk);
  };
  const auto is_gone = [this](const DiskOfMember& member) { return is_lost(member); };
  for (const DisksOfCluster& list : seen.lists) {
    const bool has_lost_data = protocol_.needs_majority()
                                   ? std::ranges::any_of(list.members, is_copy) && lacks_disks(list)
                                   : std::ranges::all_of(list.members, is_gone);
    const bool is_in_use =
        list.version >= oldest || (rolled_back_.contains(seen.disk) && may_be_revived(list));
    if (has_lost_data && is_in_use) {
      for_wrong_answers_ = Excuse::disks_lost;
    }
  }
}

/// Whether a disk that was rolled back to an older copy can make the cluster use this outdated
/// member list again. That can happen only if a quorum of the list's members knows no later list.
bool ExcuseFinder::may_be_revived(const DisksOfCluster& list) const {
  const auto knows_no_later = [&](const DiskOfMember& member) {
    const Seen* const holder = holder_of(member);
    return rolled_back_.contains(member.disk) ||
           (holder != nullptr && (rolled_back_.contains(holder->disk) ||
                                  (!is_lost(member) && holder->oldest <= list.version)));
  };
  const auto unaware = std::ranges::count_if(list.members, knows_no_later);
  return static_cast<std::size_t>(unaware) >= disks_needed(list);
}

std::size_t ExcuseFinder::disks_needed(const DisksOfCluster& list) const {
  return protocol_.needs_majority() ? majority(list.members.size()) : 1;
}

/// Returns the state of the member's node. Returns null if that node's disk ID now differs from the
/// ID in `member`.
const ExcuseFinder::Seen* ExcuseFinder::holder_of(const DiskOfMember& member) const {
  const auto seen = seen_.find(member.node);
  const bool holds = seen != seen_.end() && (member.disk == 0 || member.disk == seen->second.disk);
  return holds ? &seen->second : nullptr;
}

bool ExcuseFinder::is_lost(const DiskOfMember& member) const {
  return member.disk == 0 ? lost_founders_.contains(member.node) : lost_.contains(member.disk);
}

/// Whether too few disks of this member list are left for a repair. A founder (one of the first
/// members) may be listed with the disk ID 0, which means that the ID is not known yet. Such a
/// founder needs the other founders to become a full member, and a lost founder can't help. So it
/// counts only if it is a full member already. Without majority quorums, every change needs all
/// remaining members. So one founder that can't become a member stops the cluster.
bool ExcuseFinder::lacks_disks(const DisksOfCluster& list) const {
  std::size_t left = 0;
  std::size_t members_left = 0;
  bool has_stuck_founder = false;
  for (const DiskOfMember& member : list.members) {
    const Seen* const holder = holder_of(member);
    const bool speaks = holder != nullptr && holder->state == DiskMemberState::member;
    if (!is_lost(member)) {
      left += speaks || member.disk != 0 ? 1 : 0;
      members_left += speaks ? 1 : 0;
      has_stuck_founder |= !protocol_.needs_majority() && member.disk == 0 && holder != nullptr &&
                           holder->state == DiskMemberState::founding;
    }
  }
  const bool has_loss =
      std::ranges::any_of(list.members, [this](const DiskOfMember& each) { return is_lost(each); });
  return has_loss && (left < disks_needed(list) || members_left == 0 || has_stuck_founder);
}

/// Returns the version of the oldest member list that still matters. An older list no longer
/// matters, because a remaining disk knows the list that replaced it.
std::uint64_t ExcuseFinder::oldest_version_in_use() const {
  std::uint64_t version = 0;
  for (const auto& [node, seen] : seen_) {
    if (!lost_.contains(seen.disk)) {
      version = std::max(version, seen.oldest);
    }
  }
  return version;
}

std::vector<DisksOfCluster> ExcuseFinder::lists_in_use() const {
  const std::uint64_t oldest = oldest_version_in_use();
  std::vector<DisksOfCluster> lists;
  for (const auto& [node, seen] : seen_) {
    for (const DisksOfCluster& list : seen.lists) {
      if (!lost_.contains(seen.disk) && list.version >= oldest) {
        lists.push_back(list);
      }
    }
  }
  return lists;
}

bool ExcuseFinder::lacks_disks() const {
  std::vector<DisksOfCluster> lists = lists_in_use();
  if (!protocol_.needs_majority() && newest_.version != 0) {
    // Perhaps only a lost disk knows the newest list, and all remaining disks are former members.
    lists.push_back(newest_);
  }
  return lists.empty()
             ? !lost_.empty()
             : std::ranges::any_of(lists, [this](const auto& list) { return lacks_disks(list); });
}

}  // namespace kv::sim
