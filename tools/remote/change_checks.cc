#include "tools/remote/change_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

#include "common/core/joined.h"
#include "common/replica/members/member_rules.h"

namespace kv::remote {
namespace {

Objection permanent_objection(std::string why) {
  return {.why = std::move(why), .may_pass = false};
}

Objection temporary_objection(std::string why) {
  return {.why = std::move(why), .may_pass = true};
}

/// Returns the highest feature level that the member supports, or 0 if the member does not report
/// it.
FeatureLevel level_max_of(const MemberView& member) {
  const double level =
      member.answers() ? metric_of(*member.probe.status, "feature_level_max").value_or(0) : 0;
  constexpr double most = std::numeric_limits<FeatureLevel>::max();
  return static_cast<FeatureLevel>(std::clamp(level, 0.0, most));
}

std::optional<Objection> objection_to_servers(const ClusterView& view) {
  if (const Result<> known = view.check_known(); !known) {
    return temporary_objection(known.error().message);
  }
  for (const Probe& other : view.others) {
    if (other.status && other.status->state == DiskMemberState::member &&
        view.is_foreign(*other.status)) {
      return permanent_objection(other.address +
                                 " belongs to another cluster, unlike the other addresses: give "
                                 "--servers only the addresses of one cluster");
    }
  }
  if (std::ranges::none_of(view.members, &MemberView::answers)) {
    return temporary_objection(
        "every member is silent, or runs on a data directory that the cluster does not accept. Run "
        "`status` to see what each member needs");
  }
  if (const Result<> begins = view.check_founders(); !begins) {
    return temporary_objection(begins.error().message);  // a founder may be about to vote
  }
  if (!view.is_given) {  // temporary, because a founder gets the ID a moment after the others
    return temporary_objection(
        "no replica at the given addresses belongs to a cluster yet, and their --peers may lead to "
        "another cluster than you mean. Give --servers the address of a member");
  }
  return std::nullopt;
}

/// In phase 3, a change needs every member of the new list, so a silent member blocks it. The
/// removal of a silent member is still sent, even if a second member is silent too. The replicas
/// remember each such request, and act once the operator has asked to remove all silent members.
std::optional<Objection> objection_of_two_phase(const ChangeRequest& request,
                                                const ClusterView& view) {
  const bool admits = request.verb == ChangeVerb::add || request.verb == ChangeVerb::replace;
  const bool removes_living = request.verb == ChangeVerb::remove && view.is_member(request.node) &&
                              view.find(request.node)->is_alive();
  for (const MemberView& member : view.members) {
    if ((admits || removes_living) && member.is_member && member.node != request.node &&
        !member.is_alive()) {
      return temporary_objection(
          member.why_missing() +
          ". Phase 3 needs all other members for this change: start that node, or remove it first");
    }
  }
  return std::nullopt;
}

std::optional<Objection> objection_to_majority(const ChangeRequest& request,
                                               const ClusterView& view) {
  if (const Result<> now = view.check_majority(); !now) {
    return temporary_objection(
        "no majority: " + now.error().message +
        ". Start the missing replicas; if their disks are lost, restore a backup");
  }
  if (const Result<> later = view.check_majority(request.node);
      request.verb == ChangeVerb::remove && !later) {
    return temporary_objection(fmt::format(
        "without {} there is no majority: {}. First start, replace or remove the missing members",
        node_text(request.node), later.error().message));
  }
  return std::nullopt;
}

std::optional<Objection> objection_to_replace(const ChangeRequest& request,
                                              const ClusterView& view) {
  if (!view.is_member(request.node)) {
    return std::nullopt;  // objection_to_stranger() refuses to replace a node that is not a member
  }
  const MemberView& member = *view.find(request.node);
  const bool catches_up =
      !member.votes() && (request.address.empty() || request.address == member.address);
  if (!member.is_alive() || catches_up) {
    return std::nullopt;
  }
  if (!member.probe.status) {
    return until_it_answers(
        member.probe,
        member.why_missing() +
            ". The other members still reach it, so it may still run on its old disk: stop "
            "it, or give --servers an address at which you reach it");
  }
  return temporary_objection(node_text(request.node) +
                             " still answers on the disk that the cluster lists. Stop it first. If "
                             "you have already replaced it, nothing is left to do");
}

/// From level 5 on, each member's default of --memory-max binds the whole cluster.
std::optional<Objection> objection_to_default_limits(const ClusterView& view) {
  const auto bytes_at = [](const MemberView& member, const char* name) {
    return member.is_member && member.answers() ? metric_of(*member.probe.status, name).value_or(0)
                                                : 0;
  };
  double used = 0;
  for (const MemberView& member : view.members) {
    used = std::max(used, bytes_at(member, "store_used_bytes"));
  }
  for (const MemberView& member : view.members) {
    if (const double limit = bytes_at(member, "memory_max_default_bytes");
        limit > 0 && used >= limit) {
      constexpr double mib = 1024 * 1024;
      return permanent_objection(fmt::format(
          "the store has {:.1f} MiB, and the default --memory-max of {} is {:.1f} MiB. From "
          "feature level 5 on, the cluster would refuse writes. First delete keys, or restart that "
          "node with more memory, or with --memory-max (0 is no limit)",
          used / mib, node_text(member.node), limit / mib));
    }
  }
  return std::nullopt;
}

std::optional<Objection> objection_to_upgrade(const ChangeRequest& request,
                                              const ClusterView& view) {
  const FeatureLevel level = request.level != 0 ? request.level : supported_level(view).by_all;
  const bool brings_limits = !has(view.feature_level, Feature::default_memory_limit) &&
                             has(level, Feature::default_memory_limit);
  for (const MemberView& member : view.members) {
    if ((request.level == 0 || brings_limits) && member.is_member && level_max_of(member) == 0) {
      return temporary_objection(member.why_missing() +
                                 ". An upgrade must learn which feature level each member "
                                 "supports: start that node, or remove it");
    }
  }
  return brings_limits ? objection_to_default_limits(view) : std::nullopt;
}

}  // namespace

Objection until_it_answers(const Probe& silent, std::string why) {
  return {.why = std::move(why), .may_pass = true, .may_be_starting = silent.is_mute};
}

std::optional<Objection> objection_of_cluster(const ChangeRequest& request,
                                              const ClusterView& view) {
  if (auto objection = objection_to_servers(view)) {
    return objection;
  }
  if (request.verb == ChangeVerb::transfer && !view.is_member(request.node)) {
    return permanent_objection(node_text(request.node) +
                               " is no member: `status` lists the members");
  }
  if (auto objection = view.has_leaders() ? objection_to_majority(request, view)
                                          : objection_of_two_phase(request, view)) {
    return objection;
  }
  if (request.verb == ChangeVerb::replace) {
    return objection_to_replace(request, view);
  }
  return request.verb == ChangeVerb::upgrade ? objection_to_upgrade(request, view) : std::nullopt;
}

std::optional<Objection> objection_to_stranger(const ChangeRequest& request,
                                               const ClusterView& view) {
  const MemberView* const member = view.find(request.node);
  if (member != nullptr && (member->is_member || member->state == MemberState::joining)) {
    return std::nullopt;
  }
  if (request.verb == ChangeVerb::replace) {
    // In Raft, a replace first removes the node, and then adds it again. If the replace is
    // interrupted in between, the node is not in the member list.
    return permanent_objection(
        fmt::format("{} is no member. If it is a new node, or an earlier `replace` of it was "
                    "interrupted, run `add {} {}`",
                    node_text(request.node), request.node.value,
                    request.address.empty() ? "HOST:PORT" : request.address));
  }
  return request.verb == ChangeVerb::remove
             ? std::optional{permanent_objection(node_text(request.node) +
                                                 " is no member: `status` lists the members")}
             : std::nullopt;
}

std::string newcomer_address(const ChangeRequest& request, const ClusterView& view) {
  const MemberView* const member = view.find(request.node);
  if (!request.address.empty() || member == nullptr) {
    return request.address;
  }
  return member->address.empty() ? member->probe.address : member->address;
}

std::optional<Objection> objection_to_newcomer(const ChangeRequest& request,
                                               const ClusterView& view, const Probe& newcomer) {
  const std::string node = node_text(request.node);
  const std::string how =
      fmt::format("start it with --node {} and --join, on an empty directory", request.node.value);
  if (!newcomer.status) {
    return until_it_answers(
        newcomer, fmt::format("{} does not answer at {}: {}. Check the address, or {}", node,
                              newcomer.address, newcomer.why_silent, how));
  }
  const ServerStatus& status = *newcomer.status;
  if (status.node != request.node) {
    return permanent_objection(
        fmt::format("the replica at {} is {}, not {}: correct the address, or restart that replica "
                    "with the right --node",
                    newcomer.address, node_text(status.node), node));
  }
  if (status.phase != view.phase || status.cluster != view.name) {
    return permanent_objection(fmt::format(
        "{} runs phase {} with --cluster {}, but the cluster runs phase {} with --cluster {}. "
        "Check the address, or restart that replica with the cluster's phase and name",
        newcomer.address, status.phase, status.cluster, view.phase, view.name));
  }
  const MemberView* const member = view.is_member(request.node) ? view.find(request.node) : nullptr;
  const bool has_member_disk = status.state == DiskMemberState::member;
  const bool is_listed = member != nullptr && (member->listed_disk == status.disk ||
                                               (member->listed_disk == 0 && has_member_disk));
  if (view.is_foreign(status) || (has_member_disk && !is_listed)) {
    return temporary_objection(fmt::format(
        "{} has the data of another cluster, or of a former member: {}", newcomer.address, how));
  }
  if (request.verb == ChangeVerb::add && member != nullptr && member->listed_disk != 0 &&
      !is_listed) {
    return permanent_objection(fmt::format(
        "{} is a member already, on another disk. To give it this new disk, run `replace {} {}`",
        node, request.node.value, newcomer.address));
  }
  return std::nullopt;
}

SupportedLevel supported_level(const ClusterView& view) {
  FeatureLevel least = std::numeric_limits<FeatureLevel>::max();
  FeatureLevel most = 0;
  for (const MemberView& member : view.members) {
    if (member.is_member) {
      least = std::min(least, level_max_of(member));
      most = std::max(most, level_max_of(member));
    }
  }
  if (least == 0 || least >= most) {
    return {.by_all = std::min(least, most), .held_back_by = {}};
  }
  std::vector<std::uint32_t> nodes;
  for (const MemberView& member : view.members) {
    if (member.is_member && level_max_of(member) == least) {
      nodes.push_back(member.node.value);
    }
  }
  const bool is_one = nodes.size() == 1;
  return {.by_all = least,
          .held_back_by = fmt::format("{} {} {} only feature level {}, and others support {}",
                                      is_one ? "node" : "nodes", joined(nodes, ", "),
                                      is_one ? "supports" : "support", least, most)};
}

bool shows_result(const MemberChange& change, const ClusterView& view) {
  const MemberView* const member = view.find(change.node);
  switch (change.verb) {
    case MemberVerb::add:
      return member != nullptr && member->state == MemberState::voter && member->answers() &&
             (change.address.empty() || member->address == change.address);
    case MemberVerb::remove:
      return view.is_known() && !view.is_member(change.node);
    case MemberVerb::transfer:
      return view.leader == change.node;
    case MemberVerb::raise:
      return view.feature_level >= change.feature_level;
    case MemberVerb::resign:  // only servers request this, and never `ctl`
      break;
  }
  return false;
}

std::optional<std::string> why_not_serving(NodeId node, const ClusterView& view) {
  const MemberView* const member = view.find(node);
  if (member == nullptr || !member->answers()) {
    return member == nullptr ? "it does not answer" : member->why_missing();
  }
  const ServerStatus& status = *member->probe.status;
  if (status.why_unhealthy.empty() || metric_of(status, "store_full") == 1.0) {
    return std::nullopt;
  }
  return status.why_unhealthy;
}

}  // namespace kv::remote
