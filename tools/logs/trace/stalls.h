// Finds the times in which all running nodes stalled together.
//
// Replicas on one machine share its disk and its cores. If all of them wait at once, the node that
// happens to answer last is not the cause.
#pragma once

#include <cstdint>
#include <vector>

#include "tools/logs/slow_operations.h"

namespace kv::logs {

/// A node stalls while it waits long for its disk, or has a long queue. Its stall is shared if each
/// other running node stalls for at least half of that time; there must be such a node. The result
/// is sorted, and has no overlaps.
std::vector<Interval> shared_stalls(const Timeline& timeline, std::uint32_t nodes,
                                    const std::vector<Wait>& waits);

}  // namespace kv::logs
