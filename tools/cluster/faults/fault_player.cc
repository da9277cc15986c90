#include "tools/cluster/faults/fault_player.h"

#include <algorithm>
#include <utility>

#include "common/os/clock.h"
#include "common/sim/scenario/fault_fields.h"
#include "common/sim/scenario/network.h"
#include "common/sim/scenario/scenario_text.h"
#include "common/wire/logfmt.h"
#include "tools/cluster/faults/fault_limits.h"
#include "tools/logs/steps/link_words.h"

namespace kv::cluster {
namespace {

using sim::Fault;
using sim::FaultKind;

/// An election takes less than a second; several in a row on a slow machine take a few.
constexpr Duration leader_timeout = std::chrono::seconds{10};
constexpr Duration look_again_after = std::chrono::milliseconds{100};

/// The role of a fault `kill` that stands for each role.
constexpr std::string_view every_role = "all";

bool roles_overlap(const std::string& one, const std::string& other) {
  return one == other || one == every_role || other == every_role;
}

logs::NodeLinks numbers_of(const std::vector<Link>& links) {
  logs::NodeLinks numbers;
  for (const Link& link : links) {
    numbers.emplace(link.from.value, link.to.value);
  }
  return numbers;
}

}  // namespace

std::string describe(const Fault& fault) {
  return sim::fault_text(fault);
}

struct FaultPlayer::Active {
  Fault fault;
  Cut how = Cut::silent;
  NodeId node;
  std::vector<Link> links;
  Instant until{};       // when there must be a leader
  PrintLine print_line;  // receives the node behind a role
  PrintLine confirm;
  FaultTarget::Done begun;
  std::function<void()> over;  // called when it has ended or will never begin
};

/// A running scenario: how many of its faults have not ended.
struct FaultPlayer::Play {
  std::size_t left = 0;
  PrintLine print_line;
  FaultTarget::Done done;
  bool has_struck = false;

  void one_over() {
    if (--left == 0) {
      done(has_struck ? Result<>{} : Error{"every fault of the scenario was skipped"});
    }
  }
};

FaultPlayer::FaultPlayer(host::EventLoop& loop, FaultTarget& cluster, FindRole find_role,
                         std::uint64_t seed, ChangeRole change_role)
    : loop_(loop),
      cluster_(cluster),
      find_role_(std::move(find_role)),
      change_role_(std::move(change_role)),
      random_(seed) {}

FaultPlayer::~FaultPlayer() = default;

void FaultPlayer::begin(const Fault& fault, Cut how, PrintLine print_line, FaultTarget::Done done,
                        PrintLine confirm) {
  const auto active = std::make_shared<Active>();
  active->fault = fault;
  active->how = how;
  active->until = host::run_now() + leader_timeout;
  active->print_line = std::move(print_line);
  active->confirm = std::move(confirm);
  active->begun = std::move(done);
  find_and_strike(active);
}

void FaultPlayer::find_and_strike(const std::shared_ptr<Active>& active) {
  const auto named = [active](const std::string& role, NodeId node) {
    if (active->print_line && node.value != 0 && !node_of(role)) {
      active->print_line(role + " is " + text_of(node));
    }
  };
  resolve(active->fault.who, active->until, [this, active, named](NodeId who) {
    named(active->fault.who, who);
    resolve(active->fault.to, active->until, [this, active, named, who](NodeId to) {
      named(active->fault.to, to);
      strike(active, who, to);
    });
  });
}

void FaultPlayer::resolve(const std::string& who, Instant until,
                          std::function<void(NodeId)> found) {
  if (who.empty()) {
    return found({});
  }
  if (const auto node = node_of(who)) {
    return found(*node);
  }
  if (who == "any") {
    const std::vector<NodeId> members = cluster_.members();
    return found(members[random_.below(members.size())]);
  }
  if (cluster_.size() == 1) {
    return found({who == "follower" ? 0U : 1U});  // any other role belongs to this one process
  }
  find_until(who, until, std::move(found));
}

void FaultPlayer::await_role(const std::string& role, std::function<void(NodeId)> found) {
  find_until(role, host::run_now() + leader_timeout, std::move(found));
}

/// Only a leader is worth waiting for. Other roles always exist, or don't exist in this phase.
void FaultPlayer::find_until(const std::string& role, Instant until,
                             std::function<void(NodeId)> found) {
  find_role_(role, [this, role, until, found = std::move(found)](NodeId node) {
    const bool may_come = role == "leader" && cluster_.elects();
    if (node.value != 0 || !may_come || host::run_now() >= until) {
      return found(node);
    }
    after(look_again_after, [this, role, until, found] { find_until(role, until, found); });
  });
}

void FaultPlayer::strike(const std::shared_ptr<Active>& active, NodeId who, NodeId to) {
  const Fault& fault = active->fault;
  active->node = who;
  if (const Result<> possible = check_target(*active, to); !possible) {
    return on_struck(active, possible);
  }
  if (fault.kind != FaultKind::kill) {
    return on_struck(active,
                     strikes_network(fault) ? strike_links(active, to) : strike_node(*active));
  }
  change_role_(who, fault.role, /*kills=*/true, [this, active](const Result<>& killed) {
    const bool overlaps =
        active->fault.lasts && has_company(*active) && !cluster_.is_down(active->node);
    on_struck(active, overlaps ? Result<>{} : killed);
  });
}

void FaultPlayer::on_struck(const std::shared_ptr<Active>& active, const Result<>& struck) {
  const Fault& fault = active->fault;
  if (struck) {
    log_event(wire::Event::fault_begins, *active, {});
    if (active->confirm) {
      active->confirm(confirmation_of(*active) +
                      (fault.lasts ? " for " + sim::format_duration(*fault.lasts) : ""));
    }
    in_force_.push_back(active);
    if (const std::string left = left_out(fault, can_repeat());
        !left.empty() && active->print_line) {
      active->print_line(left);
    }
    if (fault.lasts) {
      after(*fault.lasts, [this, active] { end(active); });
    }
  } else {
    log_event(wire::Event::fault_skipped, *active, struck.error().message);
  }
  if (active->begun) {
    active->begun(struck);
  }
  if (active->over && (!struck || !fault.lasts)) {
    active->over();
  }
}

/// Call it before the fault is in `in_force_`.
std::string FaultPlayer::confirmation_of(const Active& active) const {
  const Fault& fault = active.fault;
  const std::string node = text_of(active.node);
  switch (fault.kind) {
    case FaultKind::crash:
      return node + " is killed";
    case FaultKind::pause:
      return node + " is paused";
    case FaultKind::kill:
      return node +
             (fault.role == every_role
                  ? ": all its roles are killed"
                  : ": its " + fault.role + (fault.role == "raft" ? " role" : "") + " is killed");
    case FaultKind::storm:
      return "a storm is on all links";
    case FaultKind::slow:
      return logs::links_fact(numbers_of(active.links),
                              "slower by " + sim::format_duration(fault.delay));
    default:
      break;
  }
  const auto is_cut = [this, &active](const Link& link) {
    return std::ranges::any_of(in_force_, [&](const auto& each) {
      return each->fault.kind != FaultKind::slow && !each->fault.lasts && each->how == active.how &&
             std::ranges::contains(each->links, link);
    });
  };
  const bool is_news = fault.lasts || !std::ranges::all_of(active.links, is_cut);
  return logs::links_fact(numbers_of(active.links), is_news ? "cut" : "cut already");
}

Result<> FaultPlayer::check_target(const Active& active, NodeId to) const {
  const Fault& fault = active.fault;
  const NodeId who = active.node;
  if (fault.kind == FaultKind::kill && !change_role_) {
    return Error{"a role inside this program cannot be killed from outside"};
  }
  if (Result<> possible = possible_for_processes(fault, can_repeat()); !possible) {
    return possible;
  }
  if ((!fault.who.empty() && who.value == 0) || (!fault.to.empty() && to.value == 0)) {
    return Error{"no node has the role " + (who.value == 0 ? fault.who : fault.to) +
                 ": `quintet ctl status` shows the roles"};
  }
  if (const std::uint32_t highest = std::max(who.value, to.value); highest > cluster_.size()) {
    return Error{"there is no node " + std::to_string(highest)};
  }
  return {};
}

/// Whether another fault of this kind affects the same node, or the same role of it.
bool FaultPlayer::has_company(const Active& active) const {
  return std::ranges::any_of(in_force_, [&active](const auto& each) {
    return each.get() != &active && each->fault.kind == active.fault.kind &&
           each->node == active.node && each->fault.role == active.fault.role;
  });
}

/// Lasting faults may overlap: the node returns when all have ended.
Result<> FaultPlayer::strike_node(const Active& active) {
  const Result<> struck = active.fault.kind == FaultKind::pause ? cluster_.pause(active.node)
                                                                : cluster_.kill(active.node);
  return active.fault.lasts && has_company(active) ? Result<>{} : struck;
}

Result<> FaultPlayer::strike_links(const std::shared_ptr<Active>& active, NodeId to) {
  const Fault& fault = active->fault;
  FaultyLinks* const links = cluster_.links();
  if (links == nullptr) {
    return Error{cluster_.size() > 1 ? "there is no proxy between the replicas"
                                     : "this phase has no links between replicas"};
  }
  if (fault.kind == FaultKind::storm) {
    begin_weather(active);
    return {};
  }
  if (fault.kind == FaultKind::partition) {
    active->links = fault.shape == sim::Shape::groups
                        ? sim::links_between(fault.groups, cluster_.size())
                        : sim::links_cut_by(fault.shape, cluster_.size(), active->node, random_);
  } else if (active->node != to) {
    active->links.push_back({active->node, to});
    if (!fault.one_way) {
      active->links.push_back({to, active->node});
    }
  }
  if (active->links.empty()) {
    return Error{"the fault selects no link: name nodes that differ"};
  }
  for (const Link& link : active->links) {
    if (fault.kind == FaultKind::slow) {
      links->slow(link, fault.delay);
    } else {
      links->cut(link, active->how);
    }
  }
  return {};
}

void FaultPlayer::end(const std::shared_ptr<Active>& active) {
  if (std::erase(in_force_, active) >
      0) {  // otherwise a command has undone it, and the current fault is another one
    log_event(wire::Event::fault_ends, *active, {});
    switch (active->fault.kind) {
      case FaultKind::crash:
        return end_crash(*active);
      case FaultKind::kill:
        return end_role_kill(active);
      case FaultKind::pause:
        if (!has_company(*active)) {
          static_cast<void>(cluster_.resume(active->node));  // it may have died meanwhile
        }
        break;
      default:
        end_links(active);
        break;
    }
  }
  if (active->over) {
    active->over();
  }
}

void FaultPlayer::end_crash(Active& active) {
  if (active.fault.damage == sim::DiskDamage::wiped && cluster_.is_down(active.node)) {
    if (const Result<> wiped = cluster_.wipe(active.node); !wiped) {
      log_event(wire::Event::fault_skipped, active, wiped.error().message);
    }
  }
  if (has_company(active) || !cluster_.is_down(active.node)) {
    if (active.over) {
      active.over();
    }
    return;
  }
  forget_role_kills(active.node, std::string{every_role});
  cluster_.restart(active.node, [over = active.over](const Result<>&) {
    if (over) {
      over();
    }
  });
}

void FaultPlayer::end_role_kill(const std::shared_ptr<Active>& active) {
  const auto finish = [this, active](const Result<>& restarted) {
    if (!restarted) {
      log_event(wire::Event::fault_skipped, *active, "its end: " + restarted.error().message);
    }
    if (active->over) {
      active->over();
    }
  };
  if (has_company(*active) || cluster_.is_down(active->node)) {
    return finish({});
  }
  change_role_(active->node, active->fault.role, /*kills=*/false, finish);
}

/// The role runs again, or starts with its process.
void FaultPlayer::forget_role_kills(NodeId node, const std::string& role) {
  std::erase_if(in_force_, [&](const auto& each) {
    const bool ends = each->fault.kind == FaultKind::kill && each->node == node &&
                      (role == every_role || each->fault.role == role);
    if (ends) {
      log_event(wire::Event::fault_ends, *each, {});
    }
    return ends;
  });
}

bool FaultPlayer::has_killed(NodeId node, const std::string& role) const {
  return std::ranges::any_of(in_force_, [&](const auto& each) {
    return each->fault.kind == FaultKind::kill && each->node == node &&
           roles_overlap(each->fault.role, role);
  });
}

void FaultPlayer::restart_role(NodeId node, const std::string& role, FaultTarget::Done done) {
  if (!change_role_) {
    return done(Error{"a role inside this program cannot be restarted from outside"});
  }
  change_role_(node, role, /*kills=*/false,
               [this, node, role, done = std::move(done)](const Result<>& restarted) {
                 if (restarted) {
                   forget_role_kills(node, role);
                 }
                 done(restarted);
               });
}

void FaultPlayer::end_links(const std::shared_ptr<Active>& active) {
  FaultyLinks& links = *cluster_.links();
  if (active->fault.kind == FaultKind::storm) {
    return end_weather(active);
  }
  if (active->fault.healing > Duration{}) {
    return heal_one_by_one(*active);
  }
  for (const Link& link : active->links) {
    if (active->fault.kind == FaultKind::slow) {
      links.hasten(link, active->fault.delay);
    } else {
      links.heal(link, active->how);
    }
  }
}

void FaultPlayer::heal_one_by_one(const Active& active) {
  links_healing_ += active.links.size();
  for (const Link& link : active.links) {
    after(random_.between(Duration{}, active.fault.healing),
          [this, link, fault = active.fault, how = active.how, heals = heals_] {
            if (heals == heals_) {  // otherwise the link was healed since, and perhaps cut again
              --links_healing_;
              cluster_.log_event(Level::info,
                                 sim::fault_fields(wire::Event::link_healed, fault, {}, {link}));
              cluster_.links()->heal(link, how);
            }
          });
  }
}

/// The latest link faults are in force. When they end, the ones before return.
void FaultPlayer::begin_weather(const std::shared_ptr<Active>& active) {
  weathers_.push_back(active);
  cluster_.links()->set_weather(active->fault.weather);
}

void FaultPlayer::end_weather(const std::shared_ptr<Active>& active) {
  std::erase(weathers_, active);
  cluster_.links()->set_weather(weathers_.empty() ? cluster_.links()->calm_weather()
                                                  : weathers_.back()->fault.weather);
}

/// The scenario's `network` line is in force while it is played.
std::shared_ptr<FaultPlayer::Active> FaultPlayer::begin_network(const sim::NetworkConfig& weather,
                                                                const PrintLine& print_line) {
  if (weather == sim::NetworkConfig{}) {
    return nullptr;
  }
  if (cluster_.links() == nullptr) {
    print_line("network: skipped, there is no proxy between the replicas");
    return nullptr;
  }
  if (const std::string left = left_out(weather, can_repeat()); !left.empty()) {
    print_line("network: " + left);
  }
  auto active = std::make_shared<Active>();
  active->fault.weather = weather;
  begin_weather(active);
  return active;
}

void FaultPlayer::play(const sim::Scenario& scenario, PrintLine print_line,
                       FaultTarget::Done done) {
  if (const std::string lines = not_played(scenario, cluster_.size()); !lines.empty()) {
    print_line(lines);
  }
  if (scenario.faults.empty()) {
    return done(Error{"the scenario has no faults to play"});
  }
  const auto network = begin_network(scenario.weather, print_line);
  const auto finish = [this, network, done = std::move(done)](const Result<>& played) {
    network ? end_weather(network) : void();
    done(played);
  };
  const auto play = std::make_shared<Play>(
      Play{.left = scenario.faults.size(), .print_line = std::move(print_line), .done = finish});
  for (const Fault& fault : scenario.faults) {
    const bool waits = !fault.when.empty() || !fault.until.empty();
    if (waits || sim::changes_nothing(fault, scenario)) {
      after(fault.at, [play, fault, waits] {
        play->print_line(
            sim::format_duration(fault.at) + " " + describe(fault) + ": skipped, " +
            (waits ? "only the simulator waits for events" : "its settings change nothing"));
        play->one_over();
      });
      continue;
    }
    const auto active = std::make_shared<Active>();
    active->fault = fault;
    active->begun = [this, play, active = active.get()](const Result<>& struck) {
      play->has_struck = play->has_struck || struck.has_value();
      const Fault& begun = active->fault;
      const std::string left = left_out(begun, can_repeat());
      const bool named = !begun.who.empty() && !node_of(begun.who) && active->node.value != 0;
      play->print_line(sim::format_duration(begun.at) + " " + describe(begun) +
                       (named ? " (node " + std::to_string(active->node.value) + ")" : "") +
                       (!struck         ? ": skipped, " + struck.error().message
                        : !left.empty() ? ": " + left
                                        : ""));
    };
    active->over = [play] { play->one_over(); };
    after(fault.at, [this, active] {
      active->until = host::run_now() + cluster_.scenario_leader_timeout();
      find_and_strike(active);
    });
  }
}

void FaultPlayer::restarted(NodeId node) {
  forget_role_kills(node, std::string{every_role});
  std::erase_if(in_force_, [node](const auto& each) {
    return each->node == node && !strikes_network(each->fault);
  });
}

/// The log has the end of a fault before anything that follows from it.
Result<> FaultPlayer::resume(NodeId node) {
  const auto over =
      std::stable_partition(in_force_.begin(), in_force_.end(), [node](const auto& each) {
        return each->node != node || each->fault.kind != FaultKind::pause;
      });
  for (auto each = over; each != in_force_.end(); ++each) {
    log_event(wire::Event::fault_ends, **each, {});  // in the words in which it began
  }
  in_force_.erase(over, in_force_.end());
  return cluster_.resume(node);
}

bool FaultPlayer::heal() {
  if (cluster_.links() == nullptr) {
    return false;
  }
  const std::size_t ended =
      std::erase_if(in_force_, [](const auto& each) { return strikes_network(each->fault); });
  const bool had_faults = ended > 0 || !weathers_.empty() || links_healing_ > 0;
  weathers_.clear();
  links_healing_ = 0;
  ++heals_;
  cluster_.log_event(Level::warn, wire::event_field(wire::Event::healed));
  cluster_.links()->heal_all();
  return had_faults;
}

void FaultPlayer::end_all() {
  while (!in_force_.empty()) {
    end(std::shared_ptr{in_force_.front()});  // a copy, since end() erases it
  }
}

bool FaultPlayer::can_repeat() const {
  return cluster_.links() != nullptr && cluster_.links()->can_repeat();
}

void FaultPlayer::log_event(wire::Event event, const Active& active, const std::string& why) {
  wire::LogFields more;
  if (active.fault.kind == FaultKind::crash && active.fault.point != sim::CrashPoint::now) {
    more.add("point_ignored", name_of(active.fault.point));
  }
  if (!why.empty()) {
    more.add("why", why);
  }
  cluster_.log_event(Level::warn,
                     sim::fault_fields(event, active.fault, active.node, active.links) +
                         (more.text().empty() ? "" : " " + more.text()));
}

void FaultPlayer::after(Duration delay, std::function<void()> task) {
  const auto position = alarms_.emplace(alarms_.end());
  *position = std::make_shared<host::Alarm>(loop_, [this, position, task = std::move(task)] {
    loop_.post([alarm = std::move(*position)] {});  // it is destroyed after its own call
    alarms_.erase(position);
    task();
  });
  (*position)->arm(std::max(delay, Duration{1}));
}

}  // namespace kv::cluster
