// Finds the node with a role, for example the leader, from the /status pages of all replicas.
//
// A page has a field such as "plays_leader": 1, or "role": "leader". Two replicas may claim a role,
// for example an old leader that is cut off and the new one. Then the later term or round counts,
// if the pages have it ("raft_term", "paxos_round"); otherwise the first answer. A follower is any
// replica that does not lead.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "common/core/ids.h"
#include "common/os/net/event_loop.h"
#include "tools/cluster/cluster.h"

namespace kv::cluster {

/// The term or round of the replica's claim to `role`; 0 if the page has none. Nothing if the
/// replica does not have the role.
std::optional<double> claim_of(std::string_view json, std::string_view role);

/// Calls `found` once, when all replicas have answered or `timeout` has ended; with 0 if no
/// replica has the role.
void find_role(host::EventLoop& loop, const Cluster& cluster, const std::string& role,
               Duration timeout, std::function<void(NodeId)> found);

}  // namespace kv::cluster
