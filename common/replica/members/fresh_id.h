// The source of the IDs of clusters, disks, processes and snapshots.
#pragma once

#include <cstdint>

#include "common/core/random.h"
#include "common/core/time.h"

namespace kv {

/// Returns a random ID that is never 0. The time is mixed in, because other replicas and later
/// starts may have the same --seed.
inline std::uint64_t fresh_id(Random& random, Instant now) {
  const auto time = static_cast<std::uint64_t>(now.time_since_epoch().count());
  return (random.next() ^ time) << 1 | 1;
}

}  // namespace kv
