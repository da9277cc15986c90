// Decides whether the paper's rules may see a message.
//
// The paper assumes that stable storage is never lost or replaced. Here a disk may have forgotten
// its promises (thesis 3.8), so only the disk in the member list counts for a node.
#pragma once

#include "common/core/ids.h"
#include "common/core/time.h"
#include "phase5_raft/roles/server_view.h"

namespace kv::raft {

/// Returns false if the reply comes from another disk than the member list has for its sender.
template <typename RpcReply>
bool admit_reply(const ServerView& server, NodeId from, const RpcReply& reply) {
  return from == server.self || server.membership().accepts_disk(from, reply.disk);
}

/// Returns false if this disk may have forgotten an earlier vote, or if a lease forbids a vote.
bool admit_vote_request(const ServerView& server, Instant now, const RequestVote& request);

/// A lease binds this server to its leader, unless that leader asked for the election.
bool is_bound_by_lease(const ServerView& server, Instant now, const RequestVote& request);

/// Returns whether all encoded entries are valid, and their terms never decrease.
bool well_formed(ByteView entries);

}  // namespace kv::raft
