// Judges a run in which a replica's memory is damaged.
//
// The damaged replica may get two things wrong without failing the run. One is its answers to the
// Redis clients (see Node::hides_from_guests()). The other is the snapshots that it sends before
// the replicas have compared their data and noticed the damage. All checks stay on for the other
// replicas and their clients.
#include <algorithm>

#include "common/core/quorum.h"
#include "common/sim/machine/ailments.h"
#include "common/sim/machine/node.h"
#include "common/sim/simulator.h"

namespace kv::sim {
namespace {

constexpr Duration dependent_write_interval = std::chrono::milliseconds{500};

}  // namespace

bool Simulator::begin_damage(Node& victim) {
  if (!victim.damage()) {
    return false;
  }
  may_be_damaged_.insert(victim.id());
  for (const auto& each : nodes_) {
    each->expect_damage_of(victim);
  }
  world_->after(dependent_write_interval, {.kind = EventKind::issue, .target = ailing_client});
  return true;
}

/// The replicas notice the damage only through a write whose result depends on the damaged value.
/// This function repeats that write until some node has executed it, or is found to be damaged.
/// Another fault or a conflict may have stopped the earlier attempts.
void Simulator::expose_damage() {
  const auto has_met_write = [](const auto& each) {
    return each->has_executed_dependent_write() || each->verdict() == DataVerdict::damaged;
  };
  if (std::ranges::none_of(nodes_, has_met_write)) {
    std::ranges::for_each(nodes_, &Node::repeat_dependent_write);
    world_->after(dependent_write_interval, {.kind = EventKind::issue, .target = ailing_client});
  }
}

void Simulator::check_damage(const Node& stepped) {
  const auto fail = [&](const char* invariant, const char* fault) {
    world_->fail(invariant, "node " + std::to_string(stepped.id().value) + " " + fault);
  };
  if (may_be_damaged_.empty() && stepped.verdict() >= DataVerdict::questioned) {
    fail("sound_replicas_raise_no_alarm", "suspects damage, although no node's data is damaged");
  }
  if (!stepped.is_damaged()) {
    return;
  }
  if (!may_be_damaged_.contains(stepped.id())) {
    fail("a_suspect_replica_gives_no_snapshot",
         "has damaged data, which it must have got from a replica whose data was in doubt");
  }
  for (const auto& peer : nodes_) {
    if (stepped.may_spread_damage() && peer->up() &&
        world_->network.open({stepped.id(), peer->id()})) {
      may_be_damaged_.insert(peer->id());
    }
  }
  const auto damaged = static_cast<std::size_t>(std::ranges::count_if(nodes_, &Node::was_damaged));
  has_damaged_majority_ = damaged >= majority(nodes_.size());
}

/// Checks the protocol's invariants, and treats each node with damaged memory as if it were down.
std::optional<Violation> Simulator::check_sound_replicas(NodeId stepped) {
  if (may_be_damaged_.empty()) {
    return protocol_.check(replicas_, stepped);
  }
  std::vector<const Replica*> sound = replicas_;
  for (std::size_t i = 0; i < sound.size(); ++i) {
    sound[i] = nodes_[i]->was_damaged() ? nullptr : sound[i];
  }
  return protocol_.check(sound, stepped);
}

/// Checks that each running node knows by now whether its data is damaged. If too few nodes are
/// undamaged to form a majority (a tie), the replicas can't tell whose data is right. Every node
/// must then consider its data disputed. A restart may have undone the damage, so only nodes that
/// are damaged now count as damaged.
void Simulator::judge_damage() {
  const auto runs = [](const auto& each) { return each->up() && !each->paused(); };
  const auto sound = static_cast<std::size_t>(std::ranges::count_if(
      nodes_, [&](const auto& each) { return runs(each) && !each->is_damaged(); }));
  const bool is_tie =
      sound < majority(nodes_.size()) && std::ranges::any_of(nodes_, &Node::is_damaged);
  for (const auto& each : nodes_) {
    const std::string name = "node " + std::to_string(each->id().value);
    if (!runs(each)) {
      continue;
    }
    const bool is_disputed = each->verdict() == DataVerdict::disputed;
    if (is_tie && !is_disputed) {
      world_->fail("in_a_tie_nobody_serves",
                   name +
                       " does not treat its data as disputed, although no "
                       "majority of the nodes has undamaged data");
    } else if (!is_tie && is_disputed) {
      world_->fail("a_majority_ends_a_dispute", name +
                                                    " still treats its data as disputed, although "
                                                    "the nodes can tell whose data is right");
    } else if (!is_tie && each->is_damaged() && each->verdict() != DataVerdict::damaged) {
      world_->fail("the_majority_stops_a_damaged_replica",
                   name + " has damaged data, but the majority has not marked it as damaged");
    }
  }
}

}  // namespace kv::sim
