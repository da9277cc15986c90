// The answer to `quintet ctl status` for the cluster that this process runs.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "common/core/time.h"
#include "tools/cluster/cluster.h"
#include "tools/cluster/control/local_calls.h"

namespace kv::cluster {

/// For a replica's answer. One that `ctl pause` has paused is not asked.
inline constexpr Duration status_page_timeout = std::chrono::milliseconds{800};

using StatusDone = std::function<void(const std::vector<std::string>& lines, const Result<>&)>;

// Both call `done` once, when all replicas have answered or timed out.

/// Each replica's process, addresses and role. It never fails.
void ask_status(const Cluster& cluster, LocalCalls& calls, const StatusDone& done);
/// As remote::status_json(). It fails if the cluster takes no writes.
void ask_status_json(const Cluster& cluster, LocalCalls& calls, const StatusDone& done);

/// The lines of ask_status() for a terminal of that width. If the table is too wide for it, the
/// role moves next to the state, and the last columns move into a second table.
std::string fitted_status(const std::vector<std::string>& lines, std::size_t columns);

}  // namespace kv::cluster
