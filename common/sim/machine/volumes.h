// Draws runs on volumes of limited size, where nodes take snapshots by the same rule as real
// servers. All sizes are scaled down, so that the runs stay fast.
//
// The store grows, is overwritten and shrinks, on a volume that is large enough by the manual's
// formula. For a while the volume may be too small, or another program's file may take its space.
// After the clients have ended, the nodes rest. Then each node must have free space, and must have
// released as much space as the manual promises.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "common/replica/loop/snapshot_rule.h"
#include "common/sim/protocol.h"
#include "common/sim/scenario/scenario.h"

namespace kv::sim {

/// How long the nodes stay idle before their volumes are checked. A real server gets 30 s.
inline constexpr Duration volumes_rest = std::chrono::seconds{3};

/// Returns the rule by which real servers decide when to take a snapshot, with this disk's sizes.
/// Returns nothing if the scenario takes snapshots at a fixed interval instead.
std::optional<host::SnapshotRule> snapshot_rule_of(const DiskSpec& disk);

/// Returns how many bytes of a real server one simulated byte stands for. The result is 1 if the
/// scenario takes snapshots at a fixed interval, because its sizes are then not scaled.
std::size_t scale_of(const DiskSpec& disk);

/// Gives a drawn scenario the servers' snapshot rule and sizes, scaled down. Every sync then takes
/// time, unless the scenario's expectations rule that out. The load, faults and expectations stay,
/// and the disks get no size limit.
Scenario with_snapshot_rule(Scenario scenario);

/// Says how much of a scenario on_volumes() may replace.
enum class VolumeLoad : std::uint8_t {
  alone,   // like `shared`, but some seeds replace all faults by slow syncs
  shared,  // the scenario's own clients get a heavy load, and further faults take space away
  kept,    // the load, the faults and the expectations stay
};

/// Works like with_snapshot_rule(), but also limits each node's disk space to the size that the
/// manual recommends, by a volume or by a quota.
Scenario on_volumes(Scenario scenario, const ProtocolTraits& protocol, std::uint64_t seed,
                    VolumeLoad load = VolumeLoad::alone);

}  // namespace kv::sim
