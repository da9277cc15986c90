// Hands leadership over before an orderly stop, so that the cluster need not wait for an election
// timeout.
#pragma once

#include <functional>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/replica/threads/replica_host.h"

namespace kv::server {

/// Asks the replica to resign (MemberVerb::resign), and waits at most `timeout` for its answer. The
/// replica serves meanwhile. The wait ends early if the other connected voters are fewer than a
/// majority, because they could not elect a leader anyway. Fails if the replica leads and no other
/// voter takes over.
Result<> hand_over(host::ReplicaHost& replica, NodeId self,
                   const std::function<bool(NodeId)>& is_connected, Duration timeout);

}  // namespace kv::server
