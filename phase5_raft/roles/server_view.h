// Read-only access to the state that a Raft server has in every role.
//
// The classes of this folder keep a view, so they always see the current state. Only the class Raft
// changes that state. A view must not outlive its Raft.
#pragma once

#include "common/core/ids.h"
#include "phase5_raft/ids.h"
#include "phase5_raft/members/configurations.h"
#include "phase5_raft/members/known_disks.h"
#include "phase5_raft/membership.h"
#include "phase5_raft/messages.h"
#include "phase5_raft/raft_log.h"
#include "phase5_raft/raft_options.h"

namespace kv::raft {

class Tuning;

/// Each field refers to the field of Raft with the same name.
struct ServerView {
  const NodeId& self;
  const RaftOptions& options;
  const Term& term;
  const NodeId& voted_for;
  const RaftLog& log;
  const Configurations& configurations;
  const Index& commit;
  const NodeId& leader;
  const KnownDisks& disks;
  Tuning* const& tuning;  // null, except in the CS3700 replica

  const Membership& membership() const { return configurations.latest(); }
};

/// Returns the leader's AppendEntries for the entries after `previous`, still without entries.
/// raft_replication.cc defines this function among the paper's rules.
AppendEntries append_entries_after(const ServerView& server, Index previous);

}  // namespace kv::raft
