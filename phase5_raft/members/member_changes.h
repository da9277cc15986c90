// Carries out an operator's change of the members (kv::Members). The leader makes it step by step,
// and each step is an entry in the log. A repeated request finds the steps that are done, so no
// other state is needed.
#pragma once

#include <cstdint>
#include <vector>

#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/replica/members/disk_identity.h"
#include "common/replica/members/members.h"
#include "common/replica/members/pending_change.h"
#include "phase5_raft/raft.h"
#include "phase5_raft/replica/replica_options.h"

namespace kv::raft {

class MemberChanges {
 public:
  MemberChanges(NodeId self, Raft& raft, const DiskIdentity& identity,
                const RaftReplicaOptions& options)
      : self_(self), raft_(raft), identity_(identity), options_(options) {}

  void ask(Instant now, RequestId id, const MemberChange& change, Effects& out);

  /// The owner calls this after each step of Raft. `moved` says that the configuration has changed.
  void after_step(Instant now, bool moved, Effects& out);
  Instant wake_at() const { return request_ ? retry_at_ : never; }

  /// Returns the node that is being added, if any.
  std::vector<Member> invited() const { return request_.invited(); }
  /// The version rises whenever invited() changes.
  std::uint64_t version() const { return request_.version(); }

 private:
  void advance(Instant now, Effects& out);
  void advance_without_leadership(Instant now, Effects& out);
  bool resigns() const { return request_.what().verb == MemberVerb::resign; }
  void resign(Instant now, Effects& out);
  // Each step returns what the change waits for:
  Error follow_rules(Instant now, Effects& out);
  Error remove(Instant now, Membership next, Effects& out);
  Error transfer(Instant now, Effects& out);
  Error begin(Instant now, const Membership& next, Effects& out);
  bool hears(NodeId node, Instant since, Instant now) const;

  const NodeId self_;
  Raft& raft_;
  const DiskIdentity& identity_;
  const RaftReplicaOptions& options_;
  PendingChange request_;
  Instant retry_at_{};  // when to check again if nothing happens
};

}  // namespace kv::raft
