// How the Simulator begins and ends the faults of its scenario.

#include "common/core/check.h"
#include "common/core/check_argument.h"
#include "common/sim/machine/flood.h"
#include "common/sim/machine/node.h"
#include "common/sim/operator/operator_driver.h"
#include "common/sim/scenario/fault_fields.h"
#include "common/sim/scenario/scenario_values.h"
#include "common/sim/simulator.h"
#include "common/sim/triggers.h"
#include "common/wire/log_events.h"

namespace kv::sim {
namespace {

DiskDamage damage_of(const Fault& fault, NodeId node, Protocol& protocol) {
  const bool loses = fault.damage == DiskDamage::wiped || fault.damage == DiskDamage::older;
  return loses && !protocol.may_lose_disk(node) ? DiskDamage::none : fault.damage;
}

/// A clock's fault that only jumps leaves the rate of another fault as it is.
bool only_jumps(const Fault& fault) {
  return fault.kind == FaultKind::clock && fault.rate == percent(100);
}

bool strikes_links(const Fault& fault) {
  return fault.kind == FaultKind::cut || fault.kind == FaultKind::partition ||
         fault.kind == FaultKind::slow;
}

}  // namespace

void Simulator::begin_fault(std::uint32_t index) {
  const Fault& fault = scenario_.faults[index];
  Active& active = active_[index];
  for (const auto& each : nodes_) {
    each->on_fault_due(fault);
  }
  if (!fault.who.empty()) {
    active.node = resolve(fault.who);
    if (active.node.value == 0) {
      return skip_unless(false, fault, active);  // no node has that role now
    }
  }
  find_links(fault, active);
  // A calm storm matters only if it interrupts another storm. Later storms must not count here,
  // because add() may add them after this one has begun.
  const bool has_no_effect = fault.kind == FaultKind::storm ? fault.weather == scenario_.weather &&
                                                                  latest_rival(index) == nullptr
                                                            : changes_nothing(fault, scenario_);
  if ((strikes_links(fault) && active.links.empty()) || has_no_effect) {
    return skip_unless(false, fault, active);
  }
  active.is_in_force = true;
  log_fault(wire::Event::fault_begins, fault, active);
  if (world_->logs()) {
    world_->notes().strikes(now(), index, active.node, true);
  }
  if (!fault.until.empty()) {
    triggers_->arm(fault.until, now(), {.kind = EventKind::fault_ends, .item = index});
  }
  switch (fault.kind) {
    case FaultKind::crash:
    case FaultKind::pause:
    case FaultKind::clock:
    case FaultKind::disk:
    case FaultKind::kill:
    case FaultKind::busy:
    case FaultKind::burst:
    case FaultKind::damage:
    case FaultKind::flood:
      begin_node_fault(index, active);
      return check_cluster(active.node);
    case FaultKind::cut:
    case FaultKind::partition:
    case FaultKind::slow:
      return begin_link_fault(index, active);
    case FaultKind::storm:
      return world_->network.set_weather(fault.weather);
  }
}

void Simulator::begin_node_fault(std::uint32_t index, Active& active) {
  const Fault& fault = scenario_.faults[index];
  Node& victim = node(active.node);
  if (operated_) {
    operated_->on_fault(index, fault, active.node);
  }
  switch (fault.kind) {
    case FaultKind::crash:
      return victim.arm(index, fault.point, damage_of(fault, active.node, protocol_));
    case FaultKind::pause:
      return victim.pause();
    case FaultKind::busy:
      return victim.begin_busy(fault.command);
    case FaultKind::clock:
      victim.jump_clock(fault.jump);
      return only_jumps(fault) ? void() : victim.set_clock_rate(fault.rate);
    case FaultKind::disk:
      return takes_space(fault) ? victim.take_space(index, fault)
                                : victim.set_disk(fault.state, fault.factor);
    case FaultKind::kill:
      return skip_unless(victim.kill_role(fault.role), fault, active);
    case FaultKind::burst:
      return skip_unless(victim.begin_burst(fault.reads), fault, active);
    case FaultKind::damage:
      return skip_unless(begin_damage(victim), fault, active);
    case FaultKind::flood:
      return skip_unless(begin_flood(fault, active.node), fault, active);
    default:
      check(false);
  }
}

/// Begins the fault `flood`. Returns false if the run has had a flood already, because a run may
/// have only one.
bool Simulator::begin_flood(const Fault& fault, NodeId first) {
  if (flood_) {
    return false;
  }
  const bool has_leader = resolve("leader") != NodeId{};
  flood_ = std::make_unique<Flood>(*world_, fault, first, scenario_.nodes, has_leader);
  return true;
}

void Simulator::skip_unless(bool has_struck, const Fault& fault, Active& active) {
  if (!has_struck) {
    active.skipped = true;
    active.is_in_force = false;
    ++world_->counts.faults_skipped;
    log_fault(wire::Event::fault_skipped, fault, active);
  }
}

/// Returns the latest fault in force that sets the same thing as the fault `index`: the network's
/// settings, or one node's clock rate or disk state. Returns null if there is none.
const Fault* Simulator::latest_rival(std::uint32_t index) const {
  const Fault& fault = scenario_.faults[index];
  const Fault* latest = nullptr;
  for (std::size_t i = 0; i < scenario_.faults.size(); ++i) {
    const Fault& other = scenario_.faults[i];
    if (active_[i].is_in_force && active_[i].node == active_[index].node &&
        other.kind == fault.kind && !takes_space(other) && !only_jumps(other) &&
        (latest == nullptr || other.at >= latest->at)) {
      latest = &other;
    }
  }
  return latest;
}

void Simulator::find_links(const Fault& fault, Active& active) {
  if (fault.kind == FaultKind::partition) {
    active.links = fault.shape == Shape::groups
                       ? links_between(fault.groups, scenario_.nodes)
                       : links_cut_by(fault.shape, scenario_.nodes, active.node, random_);
  }
  if (fault.kind != FaultKind::cut && fault.kind != FaultKind::slow) {
    return;
  }
  if (const NodeId to = resolve(fault.to); to.value != 0 && to != active.node) {
    active.links.push_back({active.node, to});
    if (!fault.one_way) {
      active.links.push_back({to, active.node});
    }
  }
}

void Simulator::begin_link_fault(std::uint32_t index, Active& active) {
  const Fault& fault = scenario_.faults[index];
  for (const Link& link : active.links) {
    if (fault.kind == FaultKind::slow) {
      world_->network.slow(link, fault.delay, fault.per_kib);
      continue;
    }
    world_->network.cut(link);
    world_->refuse_redial(link, fault.refusals);
    if (world_->logs()) {
      world_->notes().cuts(now(), index, link, true);
    }
  }
}

void Simulator::end_fault(std::uint32_t index) {
  const Fault& fault = scenario_.faults[index];
  Active& active = active_[index];
  if (active.skipped) {
    return;
  }
  active.is_in_force = false;
  log_fault(wire::Event::fault_ends, fault, active);
  if (world_->logs()) {
    world_->notes().strikes(now(), index, active.node, false);
  }
  switch (fault.kind) {
    case FaultKind::crash:
    case FaultKind::pause:
    case FaultKind::clock:
    case FaultKind::disk:
    case FaultKind::kill:
    case FaultKind::busy:
    case FaultKind::burst:
    case FaultKind::damage:
    case FaultKind::flood:
      end_node_fault(index, active);
      return check_cluster(active.node);
    case FaultKind::cut:
    case FaultKind::partition:
      return heal(index);
    case FaultKind::slow:
      for (const Link& link : active.links) {
        world_->network.hasten(link, fault.delay, fault.per_kib);
      }
      return;
    case FaultKind::storm: {
      const Fault* const rival = latest_rival(index);
      return world_->network.set_weather(rival != nullptr ? rival->weather : scenario_.weather);
    }
  }
}

void Simulator::end_node_fault(std::uint32_t index, const Active& active) {
  const Fault& fault = scenario_.faults[index];
  Node& victim = node(active.node);
  const Fault* const rival = latest_rival(index);
  switch (fault.kind) {
    case FaultKind::crash:
      world_->counts.faults_skipped += victim.awaits_point_of(index) ? 1 : 0;
      if (fault.damage != DiskDamage::none && is_undisturbed(fault) && is_listed(active.node) &&
          !has_connections()) {
        protocol_.will_be_reached(active.node);
        if (operated_) {
          operated_->will_be_reached(active.node);
        }
      }
      return victim.lift(index);
    case FaultKind::pause:
      return victim.resume();
    case FaultKind::busy:
      return victim.end_busy();
    case FaultKind::clock:
      return victim.set_clock_rate(rival != nullptr ? rival->rate : percent(100));
    case FaultKind::disk:
      return takes_space(fault) ? victim.return_space(index)
             : rival != nullptr ? victim.set_disk(rival->state, rival->factor)
                                : victim.set_disk(DiskState::healthy, 1);
    case FaultKind::kill:
      return victim.start_role(fault.role);
    case FaultKind::burst:
    case FaultKind::flood:
      return;
    case FaultKind::damage:
      return judge_damage();
    default:
      check(false);
  }
}

/// Heals the fault's links: all at once, or one by one in a random order if the fault has
/// `healing`.
void Simulator::heal(std::uint32_t index) {
  const Duration over = scenario_.faults[index].healing;
  for (const Link& link : active_[index].links) {
    if (over == Duration{}) {
      heal_link({.fault = index, .link = link});
      continue;
    }
    const auto item = static_cast<std::uint32_t>(healing_.size());
    healing_.push_back({.fault = index, .link = link});
    world_->after(random_.between(Duration{}, over - Duration{1}),
                  {.kind = EventKind::link_heals, .item = item});
  }
}

void Simulator::heal_late(const Healing& healing) {
  world_->trace(
      {0}, Level::debug,
      fault_fields(wire::Event::link_healed, scenario_.faults[healing.fault], {}, {healing.link}));
  heal_link(healing);
}

void Simulator::heal_link(const Healing& healing) {
  world_->network.heal(healing.link);
  if (world_->logs()) {
    world_->notes().cuts(now(), healing.fault, healing.link, false);
  }
  connect(healing.link.from, healing.link.to);
}

NodeId Simulator::resolve(const std::string& who) {
  if (NodeId id; text::read_node(who, id)) {
    check_argument(id.value <= scenario_.nodes,
                   "a node number in `who` or `to` must not exceed the scenario's `nodes`");
    return id;
  }
  if (who == "any") {
    return {static_cast<std::uint32_t>(random_.between(1, scenario_.nodes))};
  }
  for (const auto& each : nodes_) {
    if (who == "follower" ? each->up() && !each->plays("leader") : each->plays(who)) {
      return each->id();
    }
  }
  return {};
}

void Simulator::log_fault(wire::Event event, const Fault& fault, const Active& active) {
  // The log line omits the fault's length, because the line is part of the fingerprint. If a
  // trigger or the playground ends a fault, its length is not known when it begins. The fingerprint
  // must still equal that of a run in which the length was known.
  Fault without_end = fault;
  without_end.lasts.reset();
  world_->log_event({0}, Level::warn, fault_fields(event, without_end, active.node, active.links));
}

}  // namespace kv::sim
