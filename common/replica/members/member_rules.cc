#include "common/replica/members/member_rules.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/kv/failure_reason.h"

namespace kv {
namespace {

Ruling refuse_change(std::string why) {
  return {.step = ChangeStep::refuse, .why = {std::move(why)}, .next = {}};
}

Ruling delay_change(Error why) {
  return {.step = ChangeStep::wait, .why = std::move(why), .next = {}};
}

Ruling with_member(ChangeStep step, DisksOfCluster list, const DiskOfMember& member) {
  std::erase_if(list.members, [&](const DiskOfMember& each) { return each.node == member.node; });
  list.members.insert(std::ranges::upper_bound(list.members, member.node, {}, &DiskOfMember::node),
                      member);
  return {.step = step, .why = {}, .next = std::move(list)};
}

bool is_learner(const ChangeFacts& facts, NodeId node) {
  return std::ranges::contains(facts.learners, node);
}

Ruling rule_on_new_disk(const MemberChange& change, const Announcement& applicant,
                        const ChangeFacts& facts) {
  if (applicant.feature_level_max < facts.list.feature_level) {
    return refuse_change(
        why_unsupported(change.node, applicant.feature_level_max, facts.list.feature_level));
  }
  const bool replaces = facts.list.find(change.node) != nullptr;
  if (replaces && facts.answers) {
    return delay_change(
        {node_text(change.node) + " still answers on its old disk: stop it, or remove it first"});
  }
  return with_member(
      replaces ? ChangeStep::replace : ChangeStep::admit, facts.list,
      {change.node, applicant.disk, change.address.empty() ? applicant.address : change.address});
}

Ruling rule_on_add(const MemberChange& change, const ChangeFacts& facts) {
  const DiskOfMember* const member = facts.list.find(change.node);
  const std::optional<Announcement>& applicant = facts.replies.applicant;
  if (member == nullptr && facts.list.members.size() >= facts.members_max) {
    return refuse_change(node_text(change.node) +
                         " can't be added, because a cluster has at most " +
                         std::to_string(facts.members_max) + " members: remove a member first");
  }
  if (applicant && (member == nullptr || member->disk != applicant->disk ||
                    (!facts.has_log && !facts.answers))) {
    return rule_on_new_disk(change, *applicant, facts);
  }
  if (member == nullptr) {
    return delay_change(error_of(FailureReason::newcomer_is_silent, node_text(change.node)));
  }
  const DiskOfMember moved{member->node, member->disk,
                           change.address.empty() ? member->address : change.address};
  if (is_learner(facts, change.node)) {
    return with_member(ChangeStep::promote, facts.list, moved);
  }
  if (applicant) {
    return delay_change({why_not_caught_up(change.node)});
  }
  if (!facts.answered_since) {
    return delay_change(
        error_of(FailureReason::node_is_silent, node_text(change.node) + " is a member, but"));
  }
  return moved == *member ? Ruling{} : with_member(ChangeStep::move, facts.list, moved);
}

Ruling rule_on_remove(NodeId node, const ChangeFacts& facts) {
  DisksOfCluster next = facts.list;
  if (std::erase_if(next.members, [&](const auto& each) { return each.node == node; }) == 0) {
    return {};
  }
  if (std::ranges::all_of(next.members,
                          [&](const auto& each) { return is_learner(facts, each.node); })) {
    return refuse_change(
        "the last member with a vote can't leave the cluster: add another member first");
  }
  return {.step = ChangeStep::remove, .why = {}, .next = std::move(next)};
}

/// Every member must support the new level. A majority is not enough, because any member may have
/// to apply the commands that the level allows.
Ruling rule_on_raise(FeatureLevel level, const ChangeFacts& facts) {
  if (level <= facts.list.feature_level) {
    return level == facts.list.feature_level
               ? Ruling{}
               : refuse_change("the feature level is " + std::to_string(facts.list.feature_level) +
                               ", and it never falls: a cluster can't return to level " +
                               std::to_string(level));
  }
  NodeId silent;
  for (const DiskOfMember& member : facts.list.members) {
    const auto said = std::ranges::find_if(facts.replies.members, [&](const Announcement& each) {
      return each.node == member.node && each.disk == member.disk;
    });
    if (said == facts.replies.members.end()) {
      silent = silent.value == 0 ? member.node : silent;
    } else if (said->feature_level_max < level) {
      return refuse_change(why_unsupported(member.node, said->feature_level_max, level));
    }
  }
  if (silent.value != 0) {
    return delay_change({node_text(silent) + " has not said that it supports feature level " +
                         std::to_string(level) + ": start it, or remove it"});
  }
  Ruling ruling{.step = ChangeStep::raise, .why = {}, .next = facts.list};
  ruling.next.feature_level = level;
  return ruling;
}

}  // namespace

std::optional<Status> Ruling::status() const {
  if (step == ChangeStep::done) {
    return Status::ok;
  }
  return step == ChangeStep::refuse ? std::optional{Status::bad_request} : std::nullopt;
}

std::optional<std::string_view> refusal_of_form(const MemberChange& change) {
  static_assert(member_address_bytes_max == 256);  // the message below names the limit
  if (change.verb == MemberVerb::raise) {
    return change.feature_level == 0
               ? std::optional{"there is no feature level 0: feature levels are numbered from 1"}
               : std::nullopt;
  }
  if (change.node.value == 0 && change.verb != MemberVerb::resign) {
    return "there is no node 0: nodes are numbered from 1";
  }
  return change.address.size() > member_address_bytes_max
             ? std::optional{"the address is too long: it may have at most 256 bytes"}
             : std::nullopt;
}

Ruling rule_on(const MemberChange& change, const ChangeFacts& facts) {
  check(!moves_leadership(change.verb));
  Ruling ruling = change.verb == MemberVerb::raise ? rule_on_raise(change.feature_level, facts)
                  : change.verb == MemberVerb::add ? rule_on_add(change, facts)
                                                   : rule_on_remove(change.node, facts);
  // When the operator sees that a change is done, they may erase a removed member's disk. So don't
  // answer "done" from a member list that may be outdated.
  if (ruling.step == ChangeStep::done && !facts.is_confirmed) {
    return delay_change(
        {"the other members have not confirmed this replica's member list: check that they are "
         "running, and try again"});
  }
  return ruling;
}

std::string node_text(NodeId node) {
  return "node " + std::to_string(node.value);
}

std::string why_not_caught_up(NodeId node) {
  return node_text(node) + " has not caught up yet";
}

std::string why_no_successor(NodeId node) {
  return node_text(node) + " has no vote, so it cannot lead: choose a voting member";
}

std::string why_transfer_waits(NodeId node) {
  return node_text(node) + " has not taken over the leadership yet";
}

std::string why_transfer_failed(NodeId node) {
  return node_text(node) + " did not take over in time: check that it is running, and try again";
}

Error why_not_leading(NodeId leader) {
  return leader.value == 0 ? Error{"there is no leader"}
                           : error_of(FailureReason::another_leads, node_text(leader) + " leads");
}

std::string why_unsupported(NodeId node, FeatureLevel supported, FeatureLevel needed) {
  return node_text(node) + " supports only feature level " + std::to_string(supported) + ", not " +
         std::to_string(needed) + ": upgrade it first";
}

}  // namespace kv
