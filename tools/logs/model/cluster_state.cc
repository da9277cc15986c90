#include "tools/logs/model/cluster_state.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "common/core/quorum.h"
#include "common/core/utf8.h"
#include "common/kv/names.h"
#include "tools/logs/files/log_lines.h"

namespace kv::logs {
namespace {

using Changed = Change::Kind;

constexpr std::uint32_t phase_of_two_phase_commit = 3;
constexpr std::uint32_t phase_of_paxos = 4;

/// Returns the node that a line of the cluster's log is about.
std::uint32_t node_struck_by(const Step& step) {
  return static_cast<std::uint32_t>(number_in(step, "on"));
}

}  // namespace

void RunFacts::observe(const LineHead& head, std::string_view fields) {
  phase = head.phase == 0 ? phase : head.phase;
  nodes = std::max({nodes, head.node, 1U});
  if (head.id == Event::cluster_started) {
    nodes = std::max(nodes, static_cast<std::uint32_t>(number_in(fields, "replicas")));
    is_foreign = find_field(fields, "engine").has_value();
  } else if (head.id == Event::sync) {
    logs_steps = logs_syncs = true;
  } else if (head.id == Event::send) {
    logs_steps = logs_steps || find_field(fields, "name");
  } else if (head.id == Event::started || head.id == Event::simulated) {
    const std::string choices = text_in(fields, "choices");
    is_simulated = head.id == Event::simulated;
    is_operated = find_field(fields, "operated") == "yes";
    is_leaderless = choices.contains("leader none");
    is_diskless = choices.contains("acceptor diskless");
    logs_steps = phase > 2 ? logs_steps : find_field(fields, "steps") == "yes";
  }
}

std::vector<Change> ClusterState::observe(const Step& step, const RunFacts& run) {
  Changes out;
  const bool begins = step.id == Event::cluster_started || step.id == Event::simulated;
  if (begins || step.id == Event::cluster_stopped) {
    timeline_.end(step.at, [](const Trouble&) { return true; });
  }
  if (begins) {
    timeline_ = std::exchange(*this, {}).timeline_;
  }
  if (step.id == Event::started || step.author == Author::cluster) {
    run_ = run;
  }
  const NodeSet before = lists_members(step.id) ? members_.now() : NodeSet{};
  members_.observe(step);
  if (!before.empty()) {
    on_list(before, out);
  }
  if (step.author == Author::cluster) {
    on_cluster_step(step, out);
  } else if (step.author == Author::server) {
    on_server_step(step, out);
  }
  if (is_ready_ && !run_.is_foreign) {
    timeline_.set_members(step.at, members_.now());
  }
  return is_stopping_ ? Changes{} : out;
}

// --- the cluster's log ---------------------------------------------------------------------------

void ClusterState::on_cluster_step(const Step& step, Changes& out) {
  if (step.id == Event::simulated) {
    is_ready_ = true;
    for (const std::uint32_t node : nodes_up_to(number_in(step, "nodes"))) {
      nodes_[node] = {.is_up = true, .is_untouched = true};
      take_role(node, Role::follower, step.at);
    }
  } else if (step.id == Event::cluster_ready) {
    is_ready_ = true;
  } else if (step.id == Event::cluster_stopping) {
    is_stopping_ = true;
  } else if (step.id == Event::replica_ready) {
    on_ready(step, out);
  } else if (step.id == Event::replica_ended) {
    on_process_end(step, out);
  } else if (step.id == Event::member_change) {
    on_member_change(step, out);
  } else if (step.id == Event::fault_begins || step.id == Event::fault_ends) {
    on_fault(step, step.id == Event::fault_begins, out);
  } else if (step.id == Event::link_healed) {
    if (!heal(fault_in(step.rest).links).empty() && !has_faulty_links()) {
      out.push_back({.kind = Changed::all_healed});
    }
  } else if (step.id == Event::healed) {
    timeline_.end(step.at, [](const Trouble& each) {
      return !each.fault.stops_node() && !each.is_dead_role;
    });
    if (has_faulty_links()) {
      out.push_back({.kind = Changed::all_healed});
    }
    cuts_.clear();
    slow_faults_ = 0;
  }
}

void ClusterState::on_ready(const Step& step, Changes& out) {
  const std::uint32_t number = node_struck_by(step);
  const std::string_view disk = field_of(step, "disk");
  on_start(number, step.at);
  Node& node = nodes_[number];
  node.lacks_disk = node.lacks_disk || disk == "new";
  if (is_ready_) {
    out.push_back({Changed::up, number});
  }
  if (disk == "lost" || (std::exchange(node.was_refused, false) && disk != "new")) {
    lose_disk(number, out);
  }
}

void ClusterState::lose_disk(std::uint32_t number, Changes& out) {
  if (is_ready_ && members_.now().size() == 1) {
    // The only member has lost its disk. It restarts as a new, empty cluster, so the data is lost.
    out.push_back({Changed::data_lost, number});
  } else if (!std::exchange(nodes_[number].lacks_disk, true)) {
    out.push_back({Changed::disk_lost, number});
  }
}

void ClusterState::on_start(std::uint32_t number, Micros at) {
  nodes_[number].is_up = true;
  nodes_[number].killed_at.reset();
  timeline_.add_restart(at, number);
  timeline_.end(at, [number](const Trouble& each) { return each.fault.crashes(number); });
}

void ClusterState::on_end(std::uint32_t number, Micros at) {
  Node& node = nodes_[number];
  node.is_up = false;
  take_role(number, Role::replica, at);
  node.dead_roles.clear();
  node.dead_by_chance.clear();
  node.forgetful = {at, INT64_MAX};
  timeline_.end(at, [number](const Trouble& each) {
    return each.node == number && (each.is_dead_role || each.fault.kind == Fault::Kind::pause);
  });
  timeline_.begin(
      {{node.killed_at.value_or(at), INT64_MAX}, number, "down", {Fault::Kind::crash, number}});
}

void ClusterState::on_process_end(const Step& step, Changes& out) {
  const std::uint32_t number = node_struck_by(step);
  const std::string_view purpose = field_of(step, "for");
  is_stopping_ = is_stopping_ || purpose == "stop";
  on_end(number, step.at);
  nodes_[number].pauses = 0;
  if (!is_ready_ || (purpose == "removal" && !is_member(number))) {
    return;
  }
  out.push_back({.kind = Changed::down, .node = number, .ends_by_itself = !purpose.empty()});
  if (step.phase != 0 && step.phase < phase_of_two_phase_commit) {
    out.push_back({Changed::memory_lost, number});
  }
}

void ClusterState::on_member_change(const Step& step, Changes& out) {
  const std::uint32_t number = node_struck_by(step);
  const std::string_view verb = field_of(step, "verb");
  if (verb == "remove") {
    nodes_.erase(number);
    out.push_back({Changed::removed, number});
  } else if (verb == "add" || verb == "replace") {
    nodes_[number].lacks_disk = false;
    out.push_back({Changed::added, number});
  }
}

/// Handles a new member list. Added and removed nodes are reported here only for a simulated run. A
/// real cluster logs `member_change` when the change is complete, and on_member_change() reports
/// the node then.
void ClusterState::on_list(const NodeSet& before, Changes& out) {
  for (auto& [number, node] : nodes_) {
    if (before.contains(number) != is_member(number)) {
      node.lacks_disk = false;
      if (run_.is_simulated) {
        out.push_back({is_member(number) ? Changed::added : Changed::removed, number});
      }
    }
  }
}

/// Handles the beginning or end of a fault, and appends the resulting changes to `out`. Two kinds
/// of changes are left to other methods: on_process_end() reports a crash once the process has
/// ended, and on_role() reports a role's restart once the server has logged it.
void ClusterState::on_fault(const Step& step, bool begins, Changes& out) {
  using enum Fault::Kind;
  const Fault fault = fault_in(step.rest);
  record_fault(step, fault, begins);
  if (fault.kind == pause) {
    on_pause(step, fault.node, begins, out);
  } else if (fault.kind == kill && begins && !run_.is_simulated) {
    std::erase_if(nodes_[fault.node].dead_by_chance,
                  [&fault](Role role) { return fault.kills(role); });
    out.push_back({Changed::role_stopped, fault.node, fault.role});
  } else if (fault.links.empty() && run_.is_simulated && (fault.cuts() || fault.kind == slow)) {
    return;  // the simulator picked the same node for both ends, so no link is affected
  } else if (fault.cuts() && begins) {
    for (const auto& link : fault.links) {
      ++cuts_[link];
    }
    out.push_back({.kind = Changed::cut, .links = fault.links});
  } else if (fault.cuts() && !field_of(step, "healing").empty()) {
    out.push_back({.kind = Changed::healing, .links = fault.links});
  } else if (fault.cuts()) {
    const NodeLinks healed = heal(fault.links);
    const bool others_remain = healed.empty() && !fault.links.empty();
    out.push_back({.kind = others_remain ? Changed::still_cut : Changed::healed, .links = healed});
  } else if (fault.only_delays()) {
    slow_faults_ = begins ? slow_faults_ + 1 : std::max(slow_faults_, 1U) - 1;
    out.push_back({.kind = fault.kind == slow ? (begins ? Changed::slow : Changed::fast)
                                              : (begins ? Changed::storm : Changed::storm_over),
                   .links = fault.links});
  } else if (fault.kind != crash && fault.kind != kill && run_.is_simulated) {
    std::uint32_t& hindrances = nodes_[fault.node].hindrances;
    hindrances = begins ? hindrances + 1 : std::max(hindrances, 1U) - 1;
    out.push_back({.kind = begins ? Changed::fault_begins : Changed::fault_ends,
                   .node = fault.node,
                   .text = text_in(step.rest, "what")});
  }
}

void ClusterState::record_fault(const Step& step, const Fault& fault, bool begins) {
  const std::string what = escaped(text_in(step.rest, "what"));
  const auto is_same = [&](const Trouble& each) {
    return each.node == fault.node && each.what == what;
  };
  if (fault.kind == Fault::Kind::crash) {
    if (begins && !run_.is_simulated) {
      nodes_[fault.node].killed_at = step.at;
    }
  } else if (begins) {
    timeline_.begin({{step.at, INT64_MAX}, fault.node, what, fault});
  } else if (timeline_.end(step.at, is_same, 1) == 0 && fault.kind == Fault::Kind::pause) {
    // A fault that began as `pause leader` can end under another name, such as `pause 3`, if a
    // command resumed that node or all nodes. So match the fault by its node.
    timeline_.end(step.at, [&fault](const Trouble& each) {
      return each.node == fault.node && each.fault.kind == fault.kind;
    });
  }
}

void ClusterState::on_pause(const Step& step, std::uint32_t number, bool begins, Changes& out) {
  std::uint32_t& pauses = nodes_[number].pauses;
  if (begins && pauses++ == 0) {
    out.push_back({.kind = Changed::paused,
                   .node = number,
                   .ends_by_itself = !field_of(step, "lasts").empty()});
  } else if (!begins && pauses > 0 && --pauses == 0) {
    out.push_back({Changed::resumed, number});
  }
}

/// Several faults can cut the same link. Ends one such cut for each of `links`, and returns the
/// links that work again because no other fault cuts them.
NodeLinks ClusterState::heal(const NodeLinks& links) {
  NodeLinks healed;
  for (const auto& link : links) {
    if (const auto cut = cuts_.find(link); cut != cuts_.end() && --cut->second == 0) {
      cuts_.erase(cut);
      healed.insert(link);
    }
  }
  return healed;
}

// --- the servers' logs ---------------------------------------------------------------------------

void ClusterState::on_server_step(const Step& step, Changes& out) {
  if (step.id == Event::role_died || step.id == Event::role_born) {
    on_role(step, step.id == Event::role_died, out);
  } else if (step.id == Event::leader) {
    on_leader(step);
  } else if (step.id == Event::step_down || step.id == Event::follow ||
             step.id == Event::follower) {
    take_role(step.node, Role::follower, step.at);
  } else if (is_campaign(step.id, step.rest)) {
    take_role(step.node, Role::candidate, step.at);
  } else if (step.id == Event::started) {
    timeline_.add_restart(step.at, step.node);
    take_role(step.node, Role::follower, step.at);
    // The interval is empty for now, because this may be the first start, with no state to lose.
    // After a restart, a diskless acceptor logs `remembers_nothing`, which extends the interval.
    nodes_[step.node].forgetful = {step.at, step.at - 1};
  } else if (step.id == Event::remembers_nothing) {
    run_.is_diskless = true;
    nodes_[step.node].forgetful.end = step.at;
  } else if (step.id == Event::refused && field_of(step, "from").empty()) {
    // The peers refused this node, because its disk differs from the disk that the peers have
    // recorded for the node. (A `refused` line with the field `from` is about a refused connection
    // instead.)
    Node& node = nodes_[step.node];
    node.was_refused = !node.is_up;
    // Some simulations have an operator, which replaces refused disks. The logs don't say when the
    // operator has done that. So in such a run, a refused disk counts as a temporary fault, and
    // never as lost.
    if (node.is_up && is_member(step.node) && !run_.is_operated) {
      lose_disk(step.node, out);
    }
  } else if (step.id == Event::disk_full || step.id == Event::disk_has_room) {
    out.push_back(
        {step.id == Event::disk_full ? Changed::disk_full : Changed::disk_has_room, step.node});
  } else if (run_.is_simulated) {
    on_simulated_step(step, out);
  }
}

/// A simulated node logs its own crash and start.
void ClusterState::on_simulated_step(const Step& step, Changes& out) {
  if (step.id == Event::crash) {
    const bool was_up = nodes_[step.node].is_up;  // false if the node died during its recovery
    on_end(step.node, step.at);
    if (was_up) {
      out.push_back({.kind = Changed::down, .node = step.node, .ends_by_itself = true});
    }
  } else if (step.id == Event::start && !nodes_[step.node].is_up) {
    on_start(step.node, step.at);
    take_role(step.node, Role::follower, step.at);
    nodes_[step.node].forgetful.end = step.at;
    out.push_back({Changed::up, step.node});
  } else if (step.duty == Duty::stores) {
    nodes_[step.node].is_untouched = false;
  } else if (step.id == Event::disk_wiped || step.id == Event::disk_older ||
             step.id == Event::disk_rot) {
    ++nodes_[step.node].hindrances;
    out.push_back({Changed::disk_damaged, step.node});
  }
}

void ClusterState::on_leader(const Step& step) {
  const bool has_campaigned = role_at(step.node, step.at) == Role::candidate;
  timeline_.add_leader(
      {step.node, {has_campaigned ? roles_[step.node].rbegin()->first : step.at, step.at}});
  take_role(step.node, Role::leader, step.at);
}

void ClusterState::on_role(const Step& step, bool dies, Changes& out) {
  const Role role = named<Role>(field_of(step, "role")).value_or(Role::replica);
  Node& node = nodes_[step.node];
  const bool ends_leader =
      leads(step.node) && !run_.is_leaderless && (role == Role::proposer || role == Role::raft);
  const bool is_random = dies ? field_of(step, "by") == "chance" && !ends_leader &&
                                    node.dead_by_chance.insert(role).second
                              : node.dead_by_chance.erase(role) > 0;
  out.push_back({.kind = dies ? Changed::role_died : Changed::role_born,
                 .node = step.node,
                 .role = role,
                 .is_random = is_random});
  std::vector roles{role};
  if (role == Role::all) {  // only the Paxos simulator logs the role `all`
    roles = {Role::proposer, Role::acceptor, Role::learner};
  } else if (role == Role::learner && run_.is_diskless) {
    // A diskless acceptor dies and restarts together with its learner.
    roles.push_back(Role::acceptor);
  }
  for (const Role each : roles) {
    dies ? end_role(step.node, each, step.at) : start_role(step.node, each, step.at);
  }
}

void ClusterState::end_role(std::uint32_t number, Role role, Micros at) {
  if (role == Role::proposer || role == Role::raft) {
    take_role(number, Role::follower, at);
  } else if (role == Role::acceptor) {
    nodes_[number].forgetful = {at, INT64_MAX};
  }
  if (nodes_[number].dead_roles.insert(role).second) {
    timeline_.begin({.when = {at, INT64_MAX},
                     .node = number,
                     .what = std::string{name_of(role)},
                     .fault = {.kind = Fault::Kind::kill, .node = number, .role = role},
                     .is_dead_role = true});
  }
}

void ClusterState::start_role(std::uint32_t number, Role role, Micros at) {
  if (nodes_[number].dead_roles.erase(role) > 0 && role == Role::acceptor) {
    nodes_[number].forgetful.end = at;
  }
  timeline_.end(at, [number, role](const Trouble& each) {
    return each.is_dead_role && each.node == number && each.fault.role == role;
  });
}

void ClusterState::take_role(std::uint32_t number, Role role, Micros at) {
  std::map<Micros, Role>& roles = roles_[number];
  roles[at] = role;
  if (roles.size() > roles_max) {
    roles.erase(roles.begin());
  }
}

std::optional<Role> ClusterState::role_at(std::uint32_t node, Micros at) const {
  const auto roles = roles_.find(node);
  if (roles == roles_.end() || at < roles->second.begin()->first) {
    return std::nullopt;
  }
  return std::prev(roles->second.upper_bound(at))->second;
}

NodeSet ClusterState::leaders() const {
  const auto is_leader = [this](std::uint32_t node) { return leads(node); };
  return roles_ | std::views::keys | std::views::filter(is_leader) | std::ranges::to<NodeSet>();
}

// --- whether writes are possible -----------------------------------------------------------------

bool ClusterState::is_voter(std::uint32_t node) const {
  const auto known = nodes_.find(node);
  return known != nodes_.end() && is_member(node) && !known->second.lacks_disk;
}

NodeSet ClusterState::running_with(Role role, bool at_worst) const {
  NodeSet running;
  for (const auto& [number, node] : nodes_) {
    const bool is_dead = node.dead_roles.contains(role) || (at_worst && node.hindrances > 0);
    if (is_member(number) && node.is_up && node.pauses == 0 && !node.lacks_disk && !is_dead) {
      running.insert(number);
    }
  }
  return running;
}

bool ClusterState::reaches_majority(std::uint32_t from, const NodeSet& voters) const {
  const auto answers = [&](std::uint32_t to) {
    return !cuts_.contains({from, to}) && !cuts_.contains({to, from});
  };
  return static_cast<std::size_t>(std::ranges::count_if(voters, answers)) >=
         majority(members_.now().size());
}

/// Checks whether the cluster can never write again, because too many nodes have lost their state.
/// A node loses its state with its disk, and a diskless acceptor also by a restart. Returns the
/// kind `writes` if the cluster can recover.
Availability ClusterState::loss() const {
  const std::size_t all = members_.now().size();
  const auto count = [this](const auto& holds) {
    return static_cast<std::size_t>(std::ranges::count_if(
        nodes_, [&](const auto& each) { return is_member(each.first) && holds(each.second); }));
  };
  // In two-phase commit each replica has all data, so one remaining disk is enough to recover.
  const std::size_t needed = run_.phase == phase_of_two_phase_commit ? 1 : majority(all);
  if (const std::size_t lost = count([](const Node& node) { return node.lacks_disk; });
      all - lost < needed) {
    return {.kind = Availability::Kind::disks_lost, .count = lost, .members = all};
  }
  // A diskless acceptor recovers its state only from a majority of acceptors that have kept their
  // own state.
  for (const auto& [number, one] : nodes_) {
    if (!run_.is_diskless || one.forgetful.begin == INT64_MAX) {
      continue;
    }
    const std::size_t forgetful = count([at = one.forgetful.begin](const Node& node) {
      return node.lacks_disk || (!node.is_untouched && node.forgetful.has(at));
    });
    if (all - forgetful < needed) {
      return {.kind = Availability::Kind::memories_lost, .count = forgetful, .members = all};
    }
  }
  return {};
}

Availability ClusterState::two_phase_availability(bool at_worst) const {
  using enum Availability::Kind;
  const std::size_t all = members_.now().size();
  const NodeSet running = running_with(Role::replica, at_worst);
  if (const std::size_t count = running_with(Role::participant, at_worst).size(); count < all) {
    return {too_few_for_all, running.size() == all ? Role::participant : Role::replica, count, all};
  }
  const NodeSet coordinators = running_with(Role::coordinator, at_worst);
  if (coordinators.empty()) {
    return {no_role, Role::coordinator};
  }
  NodeSet uncut = running;
  for (const auto& [link, faults] : cuts_) {
    if (running.contains(link.first) && running.contains(link.second)) {
      uncut.erase(link.first);
      uncut.erase(link.second);
    }
  }
  if (uncut.size() < all) {
    return {.kind = uncut.empty() ? no_coordinator_reaches_all : some_coordinators_cut,
            .members = all};
  }
  NodeSet without = running;
  std::erase_if(without, [&](std::uint32_t node) { return coordinators.contains(node); });
  return {.kind = without.empty() ? writes : some_coordinators_dead, .nodes = without};
}

Availability ClusterState::majority_availability(bool at_worst) const {
  using enum Availability::Kind;
  const bool is_paxos = run_.phase == phase_of_paxos;
  const std::size_t all = members_.now().size();
  const NodeSet voters = running_with(is_paxos ? Role::acceptor : Role::raft, at_worst);
  if (voters.size() < majority(all)) {
    const bool only_roles =
        is_paxos && running_with(Role::replica, at_worst).size() >= majority(all);
    return {no_majority, only_roles ? Role::acceptor : Role::replica, voters.size(), all};
  }
  for (const Role role : {Role::proposer, Role::learner}) {
    if (is_paxos && running_with(role, at_worst).empty()) {
      return {no_role, role};
    }
  }
  const NodeSet leaders = running_with(is_paxos ? Role::proposer : Role::raft, at_worst);
  if (std::ranges::none_of(leaders,
                           [&](std::uint32_t from) { return reaches_majority(from, voters); })) {
    return {.kind = no_reach, .members = all};
  }
  return {};
}

std::optional<Availability> ClusterState::availability() const {
  if (!is_ready_ || is_stopping_ || run_.phase < phase_of_two_phase_commit ||
      members_.now().empty()) {
    return std::nullopt;
  }
  if (Availability lost = loss(); lost.is_final()) {
    return lost;
  }
  const auto assuming = [this](bool at_worst) {
    return run_.phase == phase_of_two_phase_commit ? two_phase_availability(at_worst)
                                                   : majority_availability(at_worst);
  };
  const Availability at_best = assuming(false);
  const bool is_certain = at_best.stops_all_writes() || at_best == assuming(true);
  return is_certain ? at_best : Availability{Availability::Kind::maybe};
}

}  // namespace kv::logs
