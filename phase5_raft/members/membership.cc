#include "phase5_raft/membership.h"

#include <utility>

#include "common/core/joined.h"

namespace kv::raft {
namespace {

void append_nodes(std::string& text, const std::vector<NodeId>& nodes) {
  text += joined(transformed(nodes, &NodeId::value), ",");
}

bool has_repeats(std::vector<NodeId> nodes) {
  std::ranges::sort(nodes);
  return std::ranges::adjacent_find(nodes) != nodes.end();
}

}  // namespace

std::vector<NodeId> Membership::others(NodeId self) const {
  std::vector<NodeId> all = voters;
  all.append_range(outgoing);
  all.append_range(learners);
  std::ranges::sort(all);
  all.erase(std::unique(all.begin(), all.end()), all.end());
  std::erase(all, self);
  return all;
}

const MemberFacts* Membership::facts_of(NodeId node) const {
  const auto found = std::ranges::find(facts, node, &MemberFacts::node);
  return found == facts.end() ? nullptr : &*found;
}

std::uint64_t Membership::disk_of(NodeId node) const {
  const MemberFacts* const found = facts_of(node);
  return found == nullptr ? 0 : found->disk;
}

bool Membership::accepts_disk(NodeId node, std::uint64_t disk) const {
  const std::uint64_t known = disk_of(node);
  return known == 0 || known == disk;
}

DisksOfCluster Membership::as_list(std::uint64_t version) const {
  DisksOfCluster list{
      .cluster = cluster, .version = version, .members = {}, .feature_level = feature_level};
  for (const NodeId node : others({})) {
    const MemberFacts* const known = facts_of(node);
    list.members.push_back(known == nullptr ? MemberFacts{node, 0, {}} : *known);
  }
  return list;
}

std::string Membership::text() const {
  std::string text;
  append_nodes(text, voters);
  if (joint()) {
    text += " from ";
    append_nodes(text, outgoing);
  }
  if (!learners.empty()) {
    text += " learners ";
    append_nodes(text, learners);
  }
  return text;
}

void Membership::keep_facts_of(const Membership& known) {
  cluster = known.cluster == 0 ? cluster : known.cluster;
  feature_level = std::max(feature_level, known.feature_level);
  for (const MemberFacts& each : known.facts) {
    if (facts_of(each.node) == nullptr) {
      facts.push_back(each);
    }
  }
}

void Membership::drop_facts_of_former_members() {
  std::erase_if(facts, [this](const MemberFacts& each) { return !includes(each.node); });
}

Membership voters_only(std::vector<NodeId> members) {
  std::ranges::sort(members);
  return {.voters = std::move(members), .outgoing = {}, .learners = {}, .facts = {}, .cluster = 0};
}

std::optional<std::string_view> refusal_of(const Membership& membership) {
  std::vector<NodeId> all = membership.voters;
  all.append_range(membership.learners);
  if (membership.voters.empty()) {
    return "a cluster needs a voter";
  }
  if (all.size() > members_max) {
    return "these are too many members";
  }
  if (has_repeats(all) || std::ranges::contains(all, NodeId{})) {
    return "a member appears twice, or has the number 0";
  }
  return std::nullopt;
}

}  // namespace kv::raft
