// Runs on volumes of limited size, with the servers' snapshot rule, scaled down.
//
// The store grows, churns and shrinks on a volume that the manual's formula calls large enough.
// After the clients have ended, the nodes rest. Then each must have space, and must have given back
// what the manual promises.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "common/replica/loop/snapshot_rule.h"
#include "common/sim/scenario/scenario.h"

namespace kv::sim {

/// How long the nodes rest. A server has 30 s for it.
inline constexpr Duration volumes_rest = std::chrono::seconds{3};

/// Returns nothing if the nodes take snapshots at a fixed interval.
std::optional<host::SnapshotRule> snapshot_rule_of(const DiskSpec& disk);

/// Keeps the faults of a drawn scenario, and gives it such a load and such disks.
Scenario on_volumes(Scenario scenario, std::uint64_t seed);

}  // namespace kv::sim
