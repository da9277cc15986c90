#include "common/sim/machine/volumes.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/core/random.h"
#include "common/storage/segment_sizes.h"
#include "common/wire/checksum.h"

namespace kv::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Runs that use a real server's snapshot rule divide all of the server's sizes by this factor.
constexpr std::uint32_t volumes_scale = 64;

constexpr std::uint32_t scaled(std::uint64_t bytes) {
  return static_cast<std::uint32_t>(bytes / volumes_scale);
}

/// Whether the scenario must keep its light load: it has narrow links, or requires that every
/// request succeeds.
bool needs_its_load(const Scenario& scenario) {
  return scenario.expect.successes_after ||
         std::ranges::any_of(scenario.faults, [](const Fault& fault) {
           return fault.kind == FaultKind::slow && !fault.lasts;
         });
}

/// Whether the scenario can still meet its expectations if the syncs of segments take time. The
/// first batch of a segment takes four syncs. A request may wait for several such batches, so it
/// can time out on very slow disks (docs/operations/ailing.md).
bool has_time_for_segments(const Scenario& scenario) {
  constexpr int syncs_of_a_request_max = 16;
  const auto is_too_slow = [&](const Fault& fault) {
    return fault.kind == FaultKind::disk && fault.state == DiskState::slow &&
           scenario.disk.sync.high * fault.factor * syncs_of_a_request_max > scenario.host.timeout;
  };
  return !scenario.expect.successes_after || std::ranges::none_of(scenario.faults, is_too_slow);
}

class VolumeDraws {
 public:
  VolumeDraws(const ProtocolTraits& protocol, std::uint64_t seed, Scenario& scenario)
      : protocol_(protocol), random_(wire::checksum("volumes", seed)), scenario_(scenario) {}

  void draw(VolumeLoad load) {
    DiskSpec& disk = scenario_.disk;
    disk.planned = percent(random_.chance(0.9) ? 100 : 1000);
    disk.limit = random_.chance(0.3) ? SpaceLimit::quota : SpaceLimit::volume;
    disk.snapshot_chunk.high = std::chrono::microseconds{100 << random_.below(9)};
    if (load == VolumeLoad::alone && protocol_.survives_delays && random_.chance(0.1)) {
      return only_slow_syncs();
    }
    if (load == VolumeLoad::kept || needs_its_load(scenario_)) {
      return;
    }
    // No disk may fill up during a restore, which needs working disks. Disks also keep free space
    // if the scenario forbids a change of leader, because a leader with a full disk steps down.
    const bool may_fill = !protocol_.restores && !scenario_.expect.same_leader_after;
    // A quota that nobody has declared may fill up at any time.
    const bool is_hidden = may_fill && disk.limit == SpaceLimit::quota && random_.chance(0.3);
    disk.limit = is_hidden ? SpaceLimit::hidden_quota : disk.limit;
    const bool grows = may_fill && random_.chance(is_hidden ? 0.6 : 0.25);
    if (grows) {
      enlarge_in_steps();
    }
    if (may_fill && random_.chance(0.25)) {
      add_neighbours();
    }
    std::ranges::stable_sort(scenario_.faults, {}, &Fault::at);
    draw_load(random_.chance(grows ? 0.5 : disk.limit != SpaceLimit::volume ? 0.3 : 0.05));
  }

 private:
  std::uint32_t number(std::uint32_t low, std::uint32_t high) {
    return static_cast<std::uint32_t>(random_.between(low, high));
  }
  void add(Fault fault, bool on_all_nodes, std::uint32_t victim) {
    fault.kind = FaultKind::disk;
    for (std::uint32_t node = 1; node <= scenario_.nodes; ++node) {
      if (on_all_nodes || node == victim) {
        fault.who = std::to_string(node);
        scenario_.faults.push_back(fault);
      }
    }
  }

  /// Draws a load that overwrites the store about ten times. The manual's formula for the volume's
  /// size has a constant part, and a part that grows with the store. This store is large enough to
  /// test the growing part.
  void draw_large_store() {
    Load& load = scenario_.load;
    load.value_bytes = number(scaled(value_bytes_max) / 2, scaled(value_bytes_max));
    load.keys = number(60, 140);
    load.operations = 12 * load.keys;
    load.puts = 1000;
    load.clients = std::max(load.clients, 4U);
    load.operation_timeout =
        std::max<Duration>(load.operation_timeout, seconds{2});  // clients wait for space
    load.once = load.batches = {};
    load.shrinks_every = 0;
  }

  void draw_load(bool is_large) {
    Load& load = scenario_.load;
    if (is_large) {
      draw_large_store();
    } else {
      load.value_bytes = number(1024, scaled(value_bytes_max));
      load.keys = 1U << random_.below(8);
      load.operations = number(200, 600);
      load.puts += 100;
      load.shrinks_every = random_.chance(0.3) ? 0 : number(50, 400);
    }
    load.clients = std::min(load.clients, 8U);
    load.after = 0;
    const Duration pace = calm_after(scenario_) * load.clients / load.operations;
    load.think = {{}, random_.between({}, is_large ? pace / 2 : 2 * pace)};
  }

  /// Lets the volume begin small and grow in steps. Each step is a fault that limits the volume's
  /// size. All these faults begin at once, and the one with the smallest size ends first. So the
  /// volume only grows, even if the shrinker removes some of the faults.
  void enlarge_in_steps() {
    const bool on_all_nodes = random_.chance(0.6);
    const std::uint32_t victim = number(1, scenario_.nodes);
    Duration lasts = milliseconds{500};
    for (std::uint32_t size = number(10, 50); size < 100; size += number(8, 20)) {
      lasts += random_.between(milliseconds{400}, milliseconds{1600});
      add({.lasts = lasts, .state = DiskState::small, .size = percent(size)}, on_all_nodes, victim);
    }
  }

  void add_neighbours() {
    const Duration horizon = std::max<Duration>(calm_after(scenario_), seconds{1});
    for (std::uint32_t left = number(1, 3); left > 0; --left) {
      const Fault file{.at = random_.between({}, horizon),
                       .lasts = random_.between(milliseconds{5}, milliseconds{1500}),
                       .state = DiskState::crowded,
                       .size = percent(random_.chance(0.3) ? 100 : number(30, 99))};
      const bool on_all_nodes = random_.chance(0.3);
      add(file, on_all_nodes, number(1, scenario_.nodes));
    }
  }

  /// Draws a scenario whose only faults are slow disks. Clients write as fast as these disks allow,
  /// and all their requests must succeed.
  void only_slow_syncs() {
    constexpr Duration begins = seconds{4};  // by then the cluster has its leader
    scenario_ = {.title = scenario_.title,
                 .nodes = std::min(scenario_.nodes, 3U),
                 .disk = scenario_.disk,
                 .host = {.compares_every = scenario_.host.compares_every},
                 .has_default_timeouts = true};
    scenario_.disk.sync = {milliseconds{1}, milliseconds{1}};
    scenario_.expect.successes_after = begins;
    draw_large_store();
    Load& load = scenario_.load;
    // Use few clients. A follower forwards one long value at a time, so more clients would time out
    // on any volume. Without a leader, even two clients would abort each other's writes.
    load.clients = protocol_.elects_leader ? number(2, 4) : 1;
    load.think = {{}, 2 * begins * load.clients / (4 * load.keys)};
    load.operations += 4 * load.keys;  // these operations fill the store before the disks slow down
    load.timeout = load.operation_timeout = scenario_.host.timeout + seconds{1};
    load.after = 5;
    add({.at = begins, .lasts = seconds{60}, .factor = number(20, 100)}, true, 0);
  }

  const ProtocolTraits& protocol_;
  Random random_;
  Scenario& scenario_;
};

}  // namespace

std::optional<host::SnapshotRule> snapshot_rule_of(const DiskSpec& disk) {
  if (disk.snapshot_min == 0) {
    return std::nullopt;
  }
  // A snapshot is due after enough bytes of journal, or after enough work. work_min is so low
  // that the work of plain writes sometimes triggers the snapshot first.
  return host::SnapshotRule{.journal_bytes_min = disk.snapshot_min,
                            .work_min = disk.snapshot_min / 32,
                            .idle_after = volumes_rest / 3};
}

std::size_t scale_of(const DiskSpec& disk) {
  const auto least = static_cast<std::size_t>(host::SnapshotRule{}.journal_bytes_min);
  return disk.snapshot_min == 0 ? 1 : std::max<std::size_t>(least / disk.snapshot_min, 1);
}

Scenario with_snapshot_rule(Scenario scenario) {
  using storage::SegmentSizes;
  const SegmentSizes segments{scaled(SegmentSizes::first_bytes_default),
                              scaled(SegmentSizes::bytes_max_default)};
  DiskSpec& disk = scenario.disk;
  disk.snapshot_min = scaled(host::SnapshotRule{}.journal_bytes_min);
  disk.first_segment_bytes = static_cast<std::uint32_t>(segments.first_bytes());
  disk.segment_bytes = static_cast<std::uint32_t>(segments.bytes_max());
  disk.timed_syncs = has_time_for_segments(scenario) ? TimedSyncs::all : TimedSyncs::records;
  HostSpec& limits = scenario.host;
  limits.journal_bytes = std::min(limits.journal_bytes, scaled(HostSpec{}.journal_bytes));
  limits.turn_bytes = std::min(limits.turn_bytes, scaled(HostSpec{}.turn_bytes));
  limits.window_bytes = std::min(limits.window_bytes, scaled(HostSpec{}.window_bytes));
  return scenario;
}

Scenario on_volumes(Scenario scenario, const ProtocolTraits& protocol, std::uint64_t seed,
                    VolumeLoad load) {
  VolumeDraws{protocol, seed, scenario}.draw(load);
  if (Random{wire::checksum("reserves", seed)}.chance(0.3)) {
    scenario.disk.reserves = Reserves::length;
  }
  return with_snapshot_rule(std::move(scenario));
}

}  // namespace kv::sim
