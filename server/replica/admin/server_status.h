// Serves the RPC method server.status.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/os/metric.h"
#include "common/replica/threads/replica_host.h"
#include "phase2_rpc/server/dispatcher.h"
#include "phase2_rpc/server/server_methods.h"
#include "server/replica/operator/operator_methods.h"
#include "server/replica/replica_flags.h"

namespace kv::rpc {

/// The referenced objects must outlive the calls of the method. Any thread may call the two
/// functions.
struct StatusSources {
  host::Phase phase;
  const ReplicaFlags& flags;
  const host::ReplicaHost& replica;
  std::function<std::vector<host::Metric>()> metrics;
  std::function<std::optional<std::string>()> why_unhealthy;
};

/// The answer includes the member list, so pass the same `callers` as for members.list.
void serve_status(Dispatcher& dispatcher, Callers callers, StatusSources sources);

}  // namespace kv::rpc
