#include "common/sim/draw/drawn_run.h"

#include <algorithm>
#include <utility>

#include "common/core/random.h"
#include "common/sim/machine/ailments.h"
#include "common/sim/machine/volumes.h"
#include "common/sim/operator/restore_drill.h"
#include "common/sim/swarm.h"
#include "common/wire/checksum.h"

namespace kv::sim {
namespace {

/// The features that change a run's kind of load. A seed chooses among them only if the command
/// line names no feature.
constexpr RunFeatures workloads{RunFeature::commands, RunFeature::operated, RunFeature::restores,
                                RunFeature::volumes, RunFeature::ailing};
constexpr double workload_chance = 0.2;
constexpr double defaults_chance = 0.7;
constexpr double full_load_chance = 0.1;
constexpr double faults_chance = 0.85;
/// The chance that a run with a restore also gets disk faults, which need a second scenario after
/// the restore. The chance is low, because a restore alone is quick to run, and most of its bugs
/// need many seeds.
constexpr double disk_faults_after_restore_chance = 0.2;
constexpr double threads_without_defaults_chance = 0.2;

RunFeatures draw_features(const DrawOptions& options, std::uint64_t seed) {
  Random random{wire::checksum("features", seed)};
  RunFeatures drawn = options.named;
  for (const RunFeature each : all_features) {
    if (options.named.empty() && workloads.has(each)) {
      drawn.set(each, random.chance(workload_chance));
    }
  }
  drawn = drawn & possible_features(options);
  const bool only_restores = (drawn & workloads) == RunFeatures{RunFeature::restores};
  drawn.set(RunFeature::disk_faults,
            random.chance(only_restores ? disk_faults_after_restore_chance : faults_chance));
  drawn.set(RunFeature::network_faults, random.chance(faults_chance));
  drawn.set(RunFeature::defaults, random.chance(defaults_chance));
  if (options.has_role_threads &&
      (drawn.has(RunFeature::defaults) || random.chance(threads_without_defaults_chance))) {
    drawn.set(RunFeature::apart, true);
  }
  return drawn;
}

bool strikes_disk(const Fault& fault) {
  return fault.kind == FaultKind::disk || fault.damage != DiskDamage::none;
}

NetworkConfig without_faults(const NetworkConfig& network) {
  return {.delay = network.delay, .late_by = network.late_by};
}

/// Whether a normal scenario follows the restore from a backup. The restore itself has little load
/// and allows no disk faults. So a run can test its other features only in a scenario after the
/// restore.
bool continues_after_restore(RunFeatures features) {
  return features.has(RunFeature::restores) &&
         features.has_any({RunFeature::commands, RunFeature::operated, RunFeature::volumes,
                           RunFeature::ailing, RunFeature::disk_faults});
}

ProtocolTraits traits_of_run(const DrawOptions& options, RunFeatures features) {
  const ProtocolTraits usual = options.traits(features);
  return continues_after_restore(features)    ? traits_after_restore(usual)
         : features.has(RunFeature::restores) ? traits_of_restores(usual)
                                              : usual;
}

/// Makes a run cheaper: shortens long values, and limits the number of operations after the last
/// fault. Long values and those operations take most of a run's time, and find few bugs.
void lighten(Scenario& scenario, RunFeatures features) {
  constexpr std::uint32_t after_max = 15;
  constexpr std::uint32_t long_value_bytes = 16 * 1024;
  constexpr std::uint32_t shorter_by = 8;
  Load& load = scenario.load;
  load.after = load.after == 0 ? after_max : std::min(load.after, after_max);
  if (!features.has_any({RunFeature::defaults, RunFeature::volumes})) {
    return;
  }
  // Shorter values still reach the size limits, because these runs scale the limits down too.
  load.value_bytes /= load.value_bytes > long_value_bytes ? shorter_by : 1;
  for (Asked& asked : scenario.asked) {
    asked.padded_bytes /= shorter_by;
  }
}

Scenario draw_load_and_faults(const ProtocolTraits& traits, RunFeatures features,
                              std::uint64_t seed) {
  Scenario scenario = draw_scenario(traits, seed);
  if (!features.has(RunFeature::network_faults)) {
    std::erase_if(scenario.faults, strikes_network);
    scenario.weather = without_faults(scenario.weather);
  }
  if (!features.has(RunFeature::disk_faults)) {
    std::erase_if(scenario.faults, strikes_disk);
  }
  if (!Random{wire::checksum("full load", seed)}.chance(full_load_chance)) {
    lighten(scenario, features);
  }
  return scenario;
}

/// Gives all messages the same delay, so that they keep their order, as over TCP. A protocol
/// repeats a message that was overtaken, and on slow disks a few such repeats can make a request
/// time out.
void keep_messages_in_order(NetworkConfig& network, std::uint64_t seed) {
  const Duration delay =
      Random{wire::checksum("delay", seed)}.between(network.delay.low, network.delay.high);
  network.delay = {delay, delay};
}

VolumeLoad volume_load_of(RunFeatures features) {
  return features.has(RunFeature::ailing)                             ? VolumeLoad::kept
         : (features & workloads) == RunFeatures{RunFeature::volumes} ? VolumeLoad::alone
                                                                      : VolumeLoad::shared;
}

}  // namespace

RunFeatures possible_features(const DrawOptions& options) {
  RunFeatures possible{RunFeature::defaults, RunFeature::network_faults, RunFeature::disk_faults};
  possible.set(RunFeature::apart, options.has_role_threads);
  if (!options.named.empty()) {
    return possible | options.named;
  }
  possible = possible | workloads;
  possible.set(RunFeature::operated, !options.has_fixed_members);
  possible.set(RunFeature::restores, !options.has_fixed_members);
  return possible;
}

DrawnRun draw_run(const DrawOptions& options, std::uint64_t seed) {
  RunFeatures features = draw_features(options, seed);
  const ProtocolTraits traits = traits_of_run(options, features);
  Scenario scenario = draw_load_and_faults(traits, features, seed);
  if ((features & workloads) == RunFeatures{RunFeature::ailing} &&
      features.has(RunFeature::defaults)) {
    if (std::optional<Scenario> overload = draw_overload(scenario, traits, seed)) {
      features.set(RunFeature::network_faults, false);
      features.set(RunFeature::disk_faults, true);
      return {features, std::move(*overload)};
    }
  }
  if (features.has(RunFeature::ailing)) {
    scenario = with_an_ailment(scenario, traits, seed);
  }
  if (features.has(RunFeature::volumes)) {
    scenario = on_volumes(std::move(scenario), traits, seed, volume_load_of(features));
  } else if (features.has(RunFeature::defaults)) {
    scenario = with_snapshot_rule(std::move(scenario));
  }
  if (features.has(RunFeature::defaults)) {
    scenario = with_audit(std::move(scenario));
  }
  if (features.has(RunFeature::commands)) {
    scenario = beside_guests(std::move(scenario), traits);
  }
  if (scenario.expect.successes_after) {
    keep_messages_in_order(scenario.weather, seed);
  }
  scenario.follows_restore = continues_after_restore(features);

  // The summary counts a run under a kind of fault only if its scenario really has such a fault.
  features.set(RunFeature::network_faults,
               std::ranges::any_of(scenario.faults, strikes_network) ||
                   scenario.weather != without_faults(scenario.weather));
  features.set(RunFeature::disk_faults, std::ranges::any_of(scenario.faults, strikes_disk));
  return {features, std::move(scenario)};
}

/// The guests (the additional Redis clients) sometimes lock all keys. In a protocol without a
/// leader, such a lock can abort a normal client's request. That is most likely while slow links,
/// slow disks or a burst of reads make transactions long. So runs with these faults require only
/// that requests are answered, and not that they succeed.
Scenario beside_guests(Scenario scenario, const ProtocolTraits& traits) {
  const auto slows_down = [](const Fault& fault) {
    return fault.kind == FaultKind::slow || fault.kind == FaultKind::disk ||
           fault.kind == FaultKind::burst;
  };
  if (scenario.expect.successes_after && !traits.elects_leader &&
      std::ranges::any_of(scenario.faults, slows_down)) {
    scenario.expect.successes_after.reset();
    scenario.expect.answers_within = std::chrono::seconds{30};
  }
  return scenario;
}

}  // namespace kv::sim
