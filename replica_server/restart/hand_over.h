// Before an orderly stop a leader hands over, so that nobody waits for an election timeout.
#pragma once

#include <functional>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/replica/threads/replica_host.h"

namespace kv::rpc {

/// Asks the replica to resign (MemberVerb::resign), and waits for its answer, at most `timeout`. It
/// only waits while it is connected to a majority of the voters besides `self`: fewer could not
/// continue anyway. The replica serves meanwhile. Fails if it leads, and nobody takes over.
Result<> hand_over(host::ReplicaHost& replica, NodeId self,
                   const std::function<bool(NodeId)>& is_connected, Duration timeout);

}  // namespace kv::rpc
