// Hands leadership over before an orderly stop, so that the cluster need not wait for an election
// timeout.
#pragma once

#include <functional>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/replica/threads/replica_host.h"

namespace kv::rpc {

/// Asks the replica to resign (MemberVerb::resign), and waits at most `timeout` for its answer. The
/// replica serves meanwhile. The wait ends early unless the other connected voters form a majority,
/// because fewer could not continue anyway. Fails if the replica leads and no other voter takes
/// over.
Result<> hand_over(host::ReplicaHost& replica, NodeId self,
                   const std::function<bool(NodeId)>& is_connected, Duration timeout);

}  // namespace kv::rpc
