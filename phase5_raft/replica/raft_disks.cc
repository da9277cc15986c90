// Tracks the members' disks, and whether this one may vote. DiskIdentity decides, based on the
// configurations in the log.
#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/replica/members/fresh_id.h"
#include "phase5_raft/replica/raft_store.h"

namespace kv::raft {
namespace {

/// The version of a list is its index in the log.
DisksOfCluster disks_of(const std::pair<Index, Membership>& configuration) {
  return configuration.second.as_list(configuration.first.value);
}

MemberState member_state_in(const Membership& membership, NodeId node) {
  if (std::ranges::contains(membership.voters, node)) {
    return MemberState::voter;
  }
  return membership.has_learner(node) ? MemberState::learner : MemberState::leaving;
}

}  // namespace

/// Returns true if this program does not support the list's feature level. The replica then halts.
bool RaftStore::halts_at(const Membership& membership) {
  if (!identity_.on_feature_level(membership.feature_level)) {
    return false;
  }
  diverged_ = true;
  ++members_version_;
  return true;
}

void RaftStore::start_disk(Instant now, Effects& out) {
  identity_.start(now, fresh_id(disk_ids_, now), disks_of(raft_.committed_membership()), out);
  started_ = true;
  new_cluster_id_ = fresh_id(disk_ids_, now);
  check_disk_identity(now, out);
}

void RaftStore::tick_disk(Instant now, Effects& out) {
  if (now >= identity_.wake_at()) {
    identity_.tick(now, out);
    check_disk_identity(now, out);
  }
}

void RaftStore::on_handshake(Instant now, NodeId from, const Handshake& handshake, Effects& out) {
  identity_.on_handshake(now, from, handshake, out);
  may_complete_ = true;
  check_disk_identity(now, out);
}

/// Tells Raft whether this disk may vote. It runs after each event that may change the identity.
void RaftStore::check_disk_identity(Instant now, Effects& out) {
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
  if (Handshake now_told = identity_.handshake_with_founders();
      now_told != last_handshake_ || newest != newest_) {
    last_handshake_ = std::move(now_told);
    newest_ = newest;
    ++members_version_;
  }
}

// --- members -------------------------------------------------------------------------------------

MemberList RaftStore::members() const {
  MemberList list{.leader = diverged_ ? NodeId{} : raft_.leader(), .members = {}};
  for (const NodeId node : raft_.reachable()) {
    const MemberFacts* const facts = raft_.facts_of(node);
    list.members.push_back({.node = node,
                            .address = facts == nullptr ? std::string{} : facts->address,
                            .state = member_state_in(raft_.membership(), node)});
  }
  list.invited = changes_.invited();
  for (const Member& invited : list.invited) {
    if (!std::ranges::contains(list.members, invited.node, &Member::node)) {
      list.members.push_back(invited);
    }
  }
  list.feature_level = identity_.feature_level();
  if (started_ || identity_.has_too_new_data()) {
    list.handshake = identity_.handshake_with_founders();
    identity_.add_missed_members(list.members);
  }
  return list;
}

/// Updates the members that the host gives the transport, and continues a change of the members.
void RaftStore::update_members(Instant now, Effects& out) {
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
void RaftStore::learn_members(Instant now, Effects& out) {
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
    identity_.send_handshake_to(learner, out);
  }
}

/// Founders with unknown disks or addresses may have sent their handshakes by now.
void RaftStore::complete_members(Instant now, Effects& out) {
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
