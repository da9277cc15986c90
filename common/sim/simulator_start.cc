// How the Simulator begins its scenario: on a new cluster, or on a cluster that was just restored
// from a backup.
#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/sim/clients.h"
#include "common/sim/operator/operated_cluster.h"
#include "common/sim/operator/restore_drill.h"
#include "common/sim/simulator.h"

namespace kv::sim {
namespace {

OperatorHabits habits_for(const OperatedProtocol& protocol, const Scenario& scenario,
                          std::uint64_t seed) {
  OperatorHabits habits = draw_habits(scenario.nodes, seed);
  // If the protocol needs only a majority, writes continue while a member is missing. So the
  // operator waits longer before it removes that member.
  habits.missing_max *= protocol.needs_majority() ? 3 : 1;
  if (std::ranges::contains(scenario.faults, FaultKind::damage, &Fault::kind)) {
    habits.awaits_damage = true;
    habits.founders = scenario.nodes;
    habits.upgrades = false;  // at feature level 1, replicas don't compare their data
  }
  if (scenario.follows_restore) {  // the restore drill has already decided these habits
    habits.founders = 0;
    habits.has_addresses = habits.upgrades = false;
  }
  return habits;
}

void postpone(Scenario& scenario, Duration by) {
  for (Fault& fault : scenario.faults) {
    fault.at += by;
  }
  for (Asked& asked : scenario.asked) {
    asked.at += by;
  }
  const auto later = [by](std::optional<Duration> at) { return at ? *at + by : at; };
  scenario.expect.same_leader_after = later(scenario.expect.same_leader_after);
  scenario.expect.successes_after = later(scenario.expect.successes_after);
}

}  // namespace

void Simulator::begin_scenario(std::uint64_t seed) {
  began_ = now();
  plan_scenario();
  clients_->start();
  start_operator(seed);
  if (protocol_.guests) {
    protocol_.guests->start(*world_, scenario_);
    restore(protocol_.guests->backup());
  }
}

void Simulator::start_operator(std::uint64_t seed) {
  auto* const protocol = dynamic_cast<OperatedProtocol*>(&protocol_);
  if (protocol == nullptr || !(protocol->restores() || protocol->changes_members())) {
    return;
  }
  world_->has_operator = true;
  const auto after_repair = [this, seed](bool serves) {
    waiting_scenario_ ? end_restore(seed) : demand_answers(serves);
  };
  const OperatorDriver::Callbacks callbacks{
      .after_step = [this](NodeId node) { check_cluster(node); },
      .after_repair = after_repair,
      .add_fault = [this](const Fault& fault) { add(fault); }};
  if (protocol->restores()) {
    operated_ = std::make_unique<RestoreDrill>(*world_, *protocol, nodes_, scenario_, callbacks);
    return;
  }
  auto cluster = std::make_unique<OperatedCluster>(
      *world_, *protocol, nodes_, habits_for(*protocol, scenario_, seed), callbacks);
  if (ended_drill_) {
    cluster->take_over(dynamic_cast<RestoreDrill&>(*ended_drill_));
  }
  operated_ = std::move(cluster);
}

/// Begins the restore drill, which loses a cluster and restores it from a backup. The drill uses
/// those of the scenario's faults that suit a restore. The scenario itself waits until the drill
/// has ended.
void Simulator::begin_restore(std::uint64_t seed) {
  check(dynamic_cast<OperatedProtocol&>(protocol_).restores());
  waiting_scenario_ = std::make_unique<Scenario>(scenario_);
  scenario_.faults = scenario_of_restores(scenario_).faults;
  std::erase_if(scenario_.faults, [](const Fault& fault) { return !fault.when.empty(); });
  scenario_.asked.clear();
  scenario_.expect.same_leader_after.reset();  // its time counts from the end of the restore
  plan_scenario();
  start_operator(seed);
}

/// Begins the real scenario after the restore drill. By now the drill has stopped all nodes, and
/// all its faults have ended.
void Simulator::end_restore(std::uint64_t seed) {
  ended_drill_ = std::move(operated_);
  dynamic_cast<OperatedProtocol&>(protocol_).end_restores();
  scenario_ = *std::exchange(waiting_scenario_, nullptr);
  postpone(scenario_, now().time_since_epoch());
  active_.assign(scenario_.faults.size(), {});
  world_->network.set_weather(scenario_.weather);
  world_->hosts_drop_messages = true;
  begin_scenario(seed);
  for (const auto& each : nodes_) {
    each->lift(stopped_by_operator);
    check_cluster(each->id());
  }
}

}  // namespace kv::sim
