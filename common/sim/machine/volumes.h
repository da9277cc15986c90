// Runs on volumes of limited size, with the servers' snapshot rule, scaled down.
//
// The store grows, churns and shrinks on a volume that the manual's formula calls large enough.
// For a while it may be too small, or a neighbour's file may crowd it.
// After the clients have ended, the nodes rest. Then each must have space, and must have given back
// what the manual promises.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "common/replica/loop/snapshot_rule.h"
#include "common/sim/protocol.h"
#include "common/sim/scenario/scenario.h"

namespace kv::sim {

/// How long the nodes rest. A server has 30 s for it.
inline constexpr Duration volumes_rest = std::chrono::seconds{3};

/// Returns nothing if the nodes take snapshots at a fixed interval.
std::optional<host::SnapshotRule> snapshot_rule_of(const DiskSpec& disk);

/// How many bytes of a server one simulated byte stands for; 1 without the servers' rule.
std::size_t scale_of(const DiskSpec& disk);

/// Gives a drawn scenario the servers' rule and sizes, scaled down, and lets each sync take its
/// time, unless its demands rule that out. Its load, faults and demands stay, and its disks get no
/// limit.
Scenario with_snapshot_rule(Scenario scenario);

/// How much of a scenario on_volumes() may draw anew.
enum class VolumeLoad : std::uint8_t {
  alone,   // as `shared`, but some seeds replace all faults by slow syncs
  shared,  // the plain clients get a heavy load, and further faults take space away
  kept,    // the load, the faults and the demands stay
};

/// Like with_snapshot_rule(), but on volumes or under quotas of the planned size.
Scenario on_volumes(Scenario scenario, const ProtocolTraits& protocol, std::uint64_t seed,
                    VolumeLoad load = VolumeLoad::alone);

}  // namespace kv::sim
