#include "phase4_paxos/members/configuration.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/core/joined.h"
#include "common/core/transformed.h"
#include "phase4_paxos/options.h"

namespace kv::paxos {

namespace {

bool same_acceptors(const std::vector<Voter>& some, const std::vector<Voter>& others) {
  return std::ranges::equal(some, others, [](const Voter& one, const Voter& other) {
    return one.node == other.node && one.incarnation == other.incarnation;
  });
}

}  // namespace

const Voter* Configuration::find(NodeId node) const {
  const auto found = std::ranges::find(voters, node, &Voter::node);
  return found == voters.end() ? nullptr : &*found;
}

std::string Configuration::text() const {
  const auto text_of = [](const Voter& voter) {
    const std::string node = std::to_string(voter.node.value);
    return voter.incarnation == 0 ? node : node + '.' + std::to_string(voter.incarnation);
  };
  return joined(transformed(voters, text_of), ",");
}

Configurations::Configurations(const std::vector<NodeId>& founders) {
  Configuration& first = all_.emplace_back();
  for (const NodeId node : founders) {
    first.voters.push_back({.node = node, .incarnation = 0, .disk = 0, .address = {}});
  }
  std::ranges::sort(first.voters, {}, &Voter::node);
}

Configurations::Configurations(const std::vector<NodeId>& founders, FeatureLevel feature_level)
    : Configurations(founders) {
  all_.front().feature_level = feature_level;
}

const Configuration& Configurations::latest() const {
  check(known());
  return all_.back();
}

const Configuration& Configurations::at(Slot slot) const {
  check(known() && all_.front().from <= slot);
  const auto behind = std::ranges::upper_bound(all_, slot, {}, &Configuration::from);
  return *(behind - 1);
}

bool Configurations::has(NodeId node, Slot slot) const {
  for (std::size_t i = 0; i < all_.size(); ++i) {
    const bool over = i + 1 < all_.size() && all_[i + 1].from <= slot;
    if (!over && all_[i].find(node) != nullptr) {
      return true;
    }
  }
  return false;
}

DisksOfCluster Configurations::disks(Slot applied) const {
  if (!known() || latest().cluster == 0) {
    return {};
  }
  const bool decides = latest().from <= applied + 1;
  DisksOfCluster disks{.cluster = latest().cluster,
                       .version = 2 * latest().number + (decides ? 1 : 0),
                       .feature_level = latest().feature_level};
  for (auto each = all_.rbegin(); each != all_.rend() && (!decides || each == all_.rbegin());
       ++each) {
    for (const Voter& voter : each->voters) {
      if (disks.find(voter.node) == nullptr) {
        disks.members.push_back({voter.node, voter.disk, voter.address});
      }
    }
  }
  std::ranges::sort(disks.members, {}, &DiskOfMember::node);
  return disks;
}

std::vector<NodeId> Configurations::nodes() const {
  std::vector<NodeId> nodes;
  for (const Configuration& each : all_) {
    for (const Voter& voter : each.voters) {
      nodes.push_back(voter.node);
    }
  }
  std::ranges::sort(nodes);
  nodes.erase(std::unique(nodes.begin(), nodes.end()), nodes.end());
  return nodes;
}

bool Configurations::apply(Slot at, const Reconfigure& change, std::uint64_t window_slots) {
  // A joining node starts with the founders' log, so the first change that it sees is the first one
  // ever.
  const std::uint64_t number = known() ? latest().number : 0;
  const bool under_way = known() && latest().from > at;
  if (change.base != number || under_way || refusal_of(change.voters)) {
    return false;
  }
  if (!known()) {
    all_.emplace_back();
  }
  if (number == 0) {
    all_.back().voters = change.before;  // the founders in the flags may be out of date
  }
  const bool at_once = same_acceptors(all_.back().voters, change.voters);
  all_.push_back({.number = number + 1,
                  .from = at + (at_once ? 1 : window_slots),
                  .voters = change.voters,
                  .cluster = change.cluster,
                  .feature_level = std::max(all_.back().feature_level, change.feature_level)});
  return true;
}

void Configurations::forget(Slot applied) {
  while (all_.size() > 1 && all_[1].from <= applied + 1) {
    all_.erase(all_.begin());
  }
}

std::optional<std::string_view> refusal_of(const std::vector<Voter>& voters) {
  if (voters.empty()) {
    return "at least one member must remain";
  }
  static_assert(voters_max == 32);
  if (voters.size() > voters_max) {
    return "a cluster may have at most 32 members";
  }
  const bool in_order = std::ranges::is_sorted(voters, {}, &Voter::node) &&
                        std::ranges::adjacent_find(voters, {}, &Voter::node) == voters.end();
  return in_order
             ? std::nullopt
             : std::optional{"the list of members must name each node once, in ascending order"};
}

}  // namespace kv::paxos
