#include "common/sim/scenario/scenario.h"

#include <algorithm>
#include <array>

namespace kv::sim {
namespace {

template <typename Enum, std::size_t count>
std::string_view pick(const std::array<std::string_view, count>& names, Enum value) {
  static_assert(count == static_cast<std::size_t>(last_of(Enum{})) + 1);
  return names.at(static_cast<std::size_t>(value));
}

}  // namespace

bool has_volumes(const DiskSpec& disk) {
  return disk.volume_bytes > 0 || disk.planned > Share{};
}

bool strikes_network(const Fault& fault) {
  return fault.kind == FaultKind::cut || fault.kind == FaultKind::partition ||
         fault.kind == FaultKind::slow || fault.kind == FaultKind::storm;
}

bool takes_space(const Fault& fault) {
  return fault.kind == FaultKind::disk &&
         (fault.state == DiskState::small || fault.state == DiskState::crowded);
}

bool is_playable_flood(const Fault& fault) {
  const auto is_in = [](auto value, auto least, auto most) {
    return value >= least && value <= most;
  };
  return fault.lasts && is_in(*fault.lasts, std::chrono::seconds{1}, std::chrono::minutes{10}) &&
         is_in(fault.times, 1U, 100U) && is_in(fault.bytes, 1000U, 1'000'000U) &&
         is_in(fault.nodes, 1U, nodes_max);
}

Duration calm_after(const Scenario& scenario) {
  Duration calm{};
  for (const Fault& fault : scenario.faults) {
    if (fault.lasts) {
      calm = std::max(calm, fault.at + *fault.lasts + fault.healing);
    } else {
      calm = std::max(calm, fault.at);
    }
  }
  return calm;
}

bool changes_nothing(const Fault& fault, const Scenario& scenario) {
  if (fault.kind == FaultKind::storm) {  // a calm one can still interrupt another storm
    return fault.weather == scenario.weather &&
           std::ranges::count(scenario.faults, FaultKind::storm, &Fault::kind) == 1;
  }
  return (fault.kind == FaultKind::slow && fault.delay + fault.per_kib == Duration{}) ||
         (fault.kind == FaultKind::clock && fault.rate == percent(100) && fault.jump == Duration{});
}

bool has_triggers(const Scenario& scenario) {
  const auto fault_waits = [](const Fault& fault) {
    return !fault.when.empty() || !fault.until.empty();
  };
  const auto ask_waits = [](const Asked& asked) { return !asked.when.empty(); };
  return std::ranges::any_of(scenario.faults, fault_waits) ||
         std::ranges::any_of(scenario.asked, ask_waits);
}

std::string_view name_of(FaultKind kind) {
  static constexpr std::array<std::string_view, 13> names{
      "crash", "pause", "clock", "cut",   "partition", "slow", "storm",
      "disk",  "kill",  "busy",  "burst", "damage",    "flood"};
  return pick(names, kind);
}

std::string_view name_of(CrashPoint point) {
  static constexpr std::array<std::string_view, 12> names{
      "now",          "before_write",    "after_write",    "sync_fails",
      "after_sync",   "during_send",     "after_send",     "before_rename",
      "after_rename", "before_truncate", "after_truncate", "during_recovery"};
  return pick(names, point);
}

std::string_view name_of(DiskDamage damage) {
  static constexpr std::array<std::string_view, 4> names{"none", "rot", "wiped", "older"};
  return pick(names, damage);
}

std::string_view name_of(DiskState state) {
  static constexpr std::array<std::string_view, 7> names{"healthy",   "slow",  "hung",   "full",
                                                         "read_only", "small", "crowded"};
  return pick(names, state);
}

std::string_view name_of(Shape shape) {
  static constexpr std::array<std::string_view, 6> names{"groups", "alone",  "halves",
                                                         "ring",   "bridge", "one_way"};
  return pick(names, shape);
}

std::string_view name_of(SpaceLimit limit) {
  static constexpr std::array<std::string_view, 3> names{"volume", "quota", "hidden_quota"};
  return pick(names, limit);
}

std::string_view name_of(Reserves reserves) {
  static constexpr std::array<std::string_view, 2> names{"space", "length"};
  return pick(names, reserves);
}

std::string_view name_of(TimedSyncs syncs) {
  static constexpr std::array<std::string_view, 2> names{"records", "all"};
  return pick(names, syncs);
}

}  // namespace kv::sim
