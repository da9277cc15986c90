// A replica of `quintet cluster --engine etcd`: a member of etcd, and a gateway that uses only it.
// Both are in one process group, so each fault strikes both.
//
// All members of etcd must know a peer by the same address, but each link has its own entrance to
// the fault proxy. So that address is the name of a Unix socket, and each member finds a different
// one in its own folder.
#pragma once

#include "common/core/result.h"
#include "tools/cluster/cluster_plan.h"
#include "tools/cluster/faults/fault_proxy.h"
#include "tools/cluster/replica_process.h"

namespace kv::cluster {

/// Fails if etcd or the gateway is missing, or a socket can't be opened. The data folders exist.
Result<> connect_etcd_members(const Plan& plan, FaultProxy& proxy);

ReplicaProcess::Launch etcd_launch_of(const Plan& plan, NodeId node);

}  // namespace kv::cluster
