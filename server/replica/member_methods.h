// Serves the RPC methods members.change and members.list.
#pragma once

#include "common/replica/threads/replica_host.h"
#include "phase2_rpc/server/dispatcher.h"
#include "phase2_rpc/server/server_methods.h"
#include "server/replica/operator/operator_methods.h"

namespace kv::rpc {

/// Adds both methods to `dispatcher`. `host` must outlive the calls. Any caller that may act as a
/// peer may also change the members.
void serve_members(Dispatcher& dispatcher, host::ReplicaHost& host, Callers callers);

}  // namespace kv::rpc
