// Serves the RPC method roles.change.
#pragma once

#include "common/replica/threads/replica_host.h"
#include "phase2_rpc/server/dispatcher.h"

namespace kv::rpc {

/// `host` must outlive the calls. The method can stop a cluster, so pass the same `callers` as for
/// members.change.
void serve_roles(Dispatcher& dispatcher, host::ReplicaHost& host, Callers callers);

}  // namespace kv::rpc
