// Tracks the members' disks, and whether this one may vote. DiskIdentity decides, based on the
// configurations in the log.
#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/replica/members/fresh_id.h"
#include "phase5_raft/replica/raft_node.h"

namespace kv::raft {
namespace {

/// The version of a list is its index in the log.
DisksOfCluster disks_of(const std::pair<Index, Membership>& configuration) {
  return configuration.second.as_list(configuration.first.value);
}

MemberStanding standing_in(const Membership& membership, NodeId node) {
  if (std::ranges::find(membership.voters, node) != membership.voters.end()) {
    return MemberStanding::voter;
  }
  return membership.has_learner(node) ? MemberStanding::learner : MemberStanding::leaving;
}

}  // namespace

/// Returns true if this program does not support the list's feature level. The replica then halts.
bool RaftNode::halts_at(const Membership& membership) {
  if (!identity_.see_feature_level(membership.feature_level)) {
    return false;
  }
  diverged_ = true;
  ++members_version_;
  return true;
}

void RaftNode::start_disk(Instant now, Effects& out) {
  identity_.start(now, fresh_id(disk_ids_, now), disks_of(raft_.committed_membership()), out);
  started_ = true;
  new_cluster_id_ = fresh_id(disk_ids_, now);
  check_disk_identity(now, out);
}

void RaftNode::tick_disk(Instant now, Effects& out) {
  if (now >= identity_.wake_at()) {
    identity_.tick(now, out);
    check_disk_identity(now, out);
  }
}

void RaftNode::on_introduction(Instant now, NodeId from, const Introduction& introduction,
                               Effects& out) {
  identity_.on_introduction(now, from, introduction, out);
  may_complete_ = true;
  check_disk_identity(now, out);
}

/// Tells Raft whether this disk may vote. It runs after each event that may change the identity.
void RaftNode::check_disk_identity(Instant now, Effects& out) {
  if (raft_.lost_entries() || identity_.is_older_copy()) {
    identity_.disown(fresh_id(disk_ids_, now), out);
  }
  raft_.set_disk_identity(now, identity_.disk(), identity_.may_vote(), out);
  if (takes_part() && !std::exchange(takes_part_, true)) {
    raft_.start(now, out);
  }
  std::vector<MemberFacts> disks;
  for (const DiskNote& each : identity_.notes()) {
    if (each.disk != 0 && (each.node != self_ || each.speaks)) {
      disks.push_back(
          {each.node, each.disk, std::string{identity_.address_of(each.node, each.disk)}});
    }
  }
  may_complete_ = raft_.set_member_disks(new_cluster_id_, std::move(disks)) || may_complete_;
  raft_.set_founding_level(identity_.founding_level(raft_.membership().as_list(0).members));
  const std::uint64_t newest = identity_.newest_list().version;
  if (Introduction now_told = identity_.introduction_with_founders();
      now_told != last_introduction_ || newest != newest_) {
    last_introduction_ = std::move(now_told);
    newest_ = newest;
    ++members_version_;
  }
}

// --- members -------------------------------------------------------------------------------------

MemberList RaftNode::members() const {
  MemberList list{.leader = diverged_ ? NodeId{} : raft_.leader(), .members = {}};
  for (const NodeId node : raft_.reachable()) {
    const MemberFacts* const facts = raft_.facts_of(node);
    list.members.push_back({.node = node,
                            .address = facts == nullptr ? std::string{} : facts->address,
                            .standing = standing_in(raft_.membership(), node)});
  }
  list.invited = changes_.invited();
  for (const Member& invited : list.invited) {
    if (std::ranges::find(list.members, invited.node, &Member::node) == list.members.end()) {
      list.members.push_back(invited);
    }
  }
  list.feature_level = identity_.feature_level();
  if (started_ || identity_.has_too_new_data()) {
    list.introduction = identity_.introduction_with_founders();
    identity_.add_missed_members(list.members);
  }
  return list;
}

/// Updates the members that the host gives the transport, and continues a change of the members.
void RaftNode::update_members(Instant now, Effects& out) {
  const Raft::ConfigurationMark mark = raft_.configuration_mark();
  const bool moved = mark != seen_configuration_;
  if (moved) {
    seen_configuration_ = mark;
    learn_members(now, out);
  }
  complete_members(now, out);
  changes_.after_step(now, moved, out);
}

/// A configuration was added, removed or committed.
void RaftNode::learn_members(Instant now, Effects& out) {
  const bool awaited_level = identity_.awaits_feature_level();
  identity_.learn(disks_of(raft_.committed_membership()), out);
  check_disk_identity(now, out);
  ++members_version_;
  may_complete_ = true;
  if (!raft_.leads()) {
    return;
  }
  if (options_.tells_first_commit && awaited_level && !identity_.awaits_feature_level()) {
    for (const NodeId follower : raft_.membership().others(self_)) {
      raft_.schedule_heartbeat(now, follower);
    }
  }
  // A new node accepts entries after it learns that a list has its disk.
  for (const NodeId learner : raft_.membership().learners) {
    identity_.introduce_to(learner, out);
  }
}

/// Founders with unknown disks or addresses may have introduced themselves by now.
void RaftNode::complete_members(Instant now, Effects& out) {
  if (!may_complete_ || !raft_.may_propose() || !raft_.knows_commit() || !raft_.settled()) {
    return;
  }
  may_complete_ = false;
  Membership completed = raft_.completed_membership();
  for (MemberFacts& member : completed.facts) {
    if (member.address.empty()) {
      member.address = identity_.address_of(member.node, member.disk);
    }
  }
  if (completed != raft_.membership()) {
    check(raft_.change_membership(now, completed, out).has_value());
  }
}

}  // namespace kv::raft
