// A replica's metrics on /metrics and /status: requests and answers, the journal, messages to and
// from each peer, and the protocol's own gauges.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "common/core/ids.h"
#include "common/os/metric.h"
#include "common/replica/threads/peer_transport.h"
#include "common/replica/threads/replica_host.h"

namespace kv::server {

/// Any thread may call this. `gauges` must be the gauges that the host was started with.
void append_replica_metrics(const host::ReplicaHost& host,
                            const std::vector<host::ReplicaGauge>& gauges,
                            const host::PeerTransport& transport, const std::vector<NodeId>& peers,
                            std::vector<host::Metric>& metrics);

/// Returns the index of the gauge `lag_entries`, if the protocol has that gauge.
std::optional<std::size_t> lag_gauge_among(const std::vector<host::ReplicaGauge>& gauges);

/// Appends `store_full` and `clock_skew_seconds`. `skew` is the result of ClockWatch::skew().
void append_store_metrics(bool is_full, Duration skew, std::vector<host::Metric>& metrics);

}  // namespace kv::server
