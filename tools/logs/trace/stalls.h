// Finds the times in which all running nodes stalled together.
//
// Replicas on one machine share its disk and its cores. If all of them wait at once, the node that
// happens to answer last is not the cause.
#pragma once

#include <cstdint>
#include <vector>

#include "tools/logs/slow_operations.h"

namespace kv::logs {

/// Whether it keeps the whole node from working. Other troubles are of links, disks or roles.
inline bool stops_node(const Trouble& trouble) {
  return trouble.fault.stops_node();
}

/// A node stalls while it waits long for its disk, or has a long queue. Its stall is shared if each
/// other running node stalls for at least half of that time; there must be such a node. The result
/// is sorted, and has no overlaps.
std::vector<Interval> shared_stalls(const MemberTimes& members, const std::vector<Wait>& waits,
                                    const std::vector<Trouble>& troubles);

}  // namespace kv::logs
