#include "tools/logs/model/members.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <string>

#include "common/core/quorum.h"
#include "tools/logs/files/log_lines.h"

namespace kv::logs {
namespace {

void keep_latest(auto& lists) {
  if (lists.size() > Members::lists_max) {
    lists.erase(lists.begin());
  }
}

}  // namespace

Voters voters_in(const Step& step) {
  const std::string field = text_in(step.rest, "members");
  Voters voters;
  for (std::string_view rest = field; !rest.empty();) {
    NodeSet& nodes = voters.lists.emplace_back();
    for (std::string_view list = take_item(rest, ' '); !list.empty();) {
      std::string_view voter = take_item(list, ',');
      nodes.merge(nodes_in_field(take_item(voter, '.')));
    }
    rest = take_item(rest, ' ') == "from" ? rest : "";
  }
  return voters;
}

NodeSet nodes_up_to(std::uint64_t count) {
  constexpr std::uint64_t count_max = 64;
  return std::views::iota(1U) | std::views::take(std::min(count, count_max)) |
         std::ranges::to<NodeSet>();
}

NodeSet common_nodes(const NodeSet& some, const NodeSet& others) {
  NodeSet both = some;
  std::erase_if(both, [&others](std::uint32_t node) { return !others.contains(node); });
  return both;
}

bool Voters::is_majority(const NodeSet& nodes) const {
  return !lists.empty() && std::ranges::all_of(lists, [&nodes](const NodeSet& list) {
    return common_nodes(nodes, list).size() >= majority(list.size());
  });
}

void Members::observe(const Step& step) {
  if (step.author == Author::cluster) {
    on_cluster(step);
  } else if (step.phase == 3 && step.id == Event::members) {
    on_two_phase(step);
  } else if (step.phase == 4 && (step.id == Event::members || step.id == Event::leader)) {
    on_paxos(step);
  } else if (step.id == Event::membership || step.id == Event::leader) {
    on_raft(step);
  } else if (step.id == Event::raft_start && now_.empty()) {
    const Voters voters = voters_in(step);
    now_ = voters.lists.empty() ? NodeSet{} : voters.lists.front();
  }
}

/// Updates the members from a line of the cluster's log. In some simulations an operator changes
/// the members, and the simulator starts spare nodes for that purpose. In such a run not every node
/// is a member at the start, so the first members are taken from the servers' lines.
void Members::on_cluster(const Step& step) {
  const auto node = static_cast<std::uint32_t>(number_in(step, "on"));
  const std::string_view verb = step.id == Event::member_change ? field_of(step, "verb") : "";
  const bool founds =
      step.id == Event::replica_ready && !is_founded_ && field_of(step, "disk") != "new";
  if (step.id == Event::cluster_started) {
    *this = {};
  } else if (step.id == Event::simulated && field_of(step, "operated").empty()) {
    now_ = nodes_up_to(number_in(step, "nodes"));
  } else if (step.id == Event::cluster_ready) {
    is_founded_ = true;
  } else if (founds || verb == "add" || verb == "replace") {
    now_.insert(node);
  } else if (verb == "remove") {
    now_.erase(node);
  }
}

/// In two-phase commit, the node that proposes a member list logs the list before it is on disk,
/// and a crash could still undo it. So a list counts only once a second member has logged it,
/// unless the list has a single member.
void Members::on_two_phase(const Step& step) {
  const std::uint64_t number = number_in(step, "list");
  const NodeSet nodes = nodes_in_field(field_of(step, "nodes"));
  if (number <= last_logged_ || nodes.size() == 1) {
    renew(number, nodes);
  }
  last_logged_ = std::max(last_logged_, number);
}

void Members::on_paxos(const Step& step) {
  const Voters voters = voters_in(step);
  const std::uint64_t from =
      number_in(step, step.id == Event::leader ? "members_from" : "from_slot");
  if (!voters.lists.empty()) {
    from_slot_[from] = voters.lists.front();
    keep_latest(from_slot_);
    renew(from, voters.lists.front());
  }
}

/// Raft paper, section 6: a leader uses the last member list in its log, committed or not.
void Members::on_raft(const Step& step) {
  Voters voters = voters_in(step);
  if (!voters.lists.empty()) {
    renew(number_in(step, "term"), voters.lists.front());
  }
  of_leader_[step.node][step.at] = std::move(voters);
  keep_latest(of_leader_[step.node]);
}

/// Makes `nodes` the current member list, unless `version` is older than the current version. A
/// replica that lags behind can log such an old list.
void Members::renew(std::uint64_t version, const NodeSet& nodes) {
  if (version >= version_) {
    version_ = version;
    now_ = nodes;
  }
}

Voters Members::voters(std::uint32_t leader, Micros at, std::uint64_t slot) const {
  if (const auto later = from_slot_.upper_bound(slot); later != from_slot_.begin()) {
    return {{std::prev(later)->second}};
  }
  const auto own = of_leader_.find(leader);
  if (own == of_leader_.end()) {
    return {};
  }
  // Use the last member list that began strictly before `at`. A commit can start the next list in
  // the same microsecond, but the commit's own votes were counted by the earlier list.
  const auto later = own->second.lower_bound(at);
  return later == own->second.begin() ? Voters{} : std::prev(later)->second;
}

}  // namespace kv::logs
