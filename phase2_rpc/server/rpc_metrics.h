// The RPC numbers on /metrics and /status: calls by method and code, latencies, and calls that are
// in flight, refused or late.
#pragma once

#include <vector>

#include "common/os/metric.h"
#include "phase2_rpc/server/dispatcher.h"
#include "phase2_rpc/server/rpc_server.h"

namespace kv::rpc {

/// From any thread.
void append_metrics(const Dispatcher& dispatcher, const RpcServer& server,
                    std::vector<host::Metric>& metrics);

}  // namespace kv::rpc
