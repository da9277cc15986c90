#include "phase5_raft/members/configurations.h"

#include <algorithm>
#include <iterator>

#include "common/core/check.h"

namespace kv::raft {

void Configurations::reset(Index index, Membership membership) {
  all_.clear();
  all_.emplace_back(index, std::move(membership));
}

void Configurations::add(Index index, Membership membership, Index base) {
  check(index > latest_index() || all_.size() == 1);
  all_.emplace_back(index, std::move(membership));
  // Of the configurations before the log, only the last one is needed.
  while (all_.size() > 1 && all_[1].first <= base) {
    all_.erase(all_.begin());
  }
}

void Configurations::truncate_after(Index index) {
  while (all_.size() > 1 && latest_index() > index) {
    all_.pop_back();
  }
}

Configurations::All::const_iterator Configurations::valid_at(Index index) const {
  auto found = std::prev(all_.end());
  while (found != all_.begin() && found->first > index) {
    --found;
  }
  return found;
}

const std::pair<Index, Membership>& Configurations::at(Index index) const {
  return *valid_at(index);
}

bool Configurations::votes_since(Index index, NodeId node) const {
  return std::any_of(valid_at(index), all_.end(),
                     [node](const auto& each) { return each.second.votes(node); });
}

std::vector<NodeId> Configurations::members_since(Index index) const {
  std::vector<NodeId> members;
  for (auto each = valid_at(index); each != all_.end(); ++each) {
    const std::vector<NodeId> some = each->second.others({});
    members.append_range(some);
  }
  std::ranges::sort(members);
  members.erase(std::unique(members.begin(), members.end()), members.end());
  return members;
}

const MemberFacts* Configurations::facts_of(NodeId node) const {
  const MemberFacts* found = nullptr;
  for (const auto& [since, membership] : all_) {
    const MemberFacts* const facts = membership.facts_of(node);
    found = facts != nullptr ? facts : found;
  }
  return found;
}

}  // namespace kv::raft
