// Requests of operators to change the members. They wait here until they are done or time out. This
// replica's proposer decides what is possible now, if it leads (reconfiguration.h). It is asked
// repeatedly until it answers.
#pragma once

#include <vector>

#include "common/core/time.h"
#include "common/replica/members/members.h"
#include "common/replica/members/pending_change.h"
#include "phase4_paxos/options.h"
#include "phase4_paxos/roles/local_messages.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

class MemberRequests {
 public:
  explicit MemberRequests(const PaxosOptions& options) : options_(options) {}

  /// The request `id` gets its answer when the change is refused or done, when this replica
  /// does not lead, or when options.command_timeout ends.
  void ask(Instant now, RequestId id, const MemberChange& change, RoleOutput& output);
  /// `leader`: the current leader, or 0.
  void tick(Instant now, const DiskIdentity& identity, NodeId leader, RoleOutput& output);
  Instant wake_at() const { return request_ ? check_at_ : never; }

  /// A heartbeat has come. A new leader's heartbeat may end a transfer.
  void on_leader(Instant now, const Ballot& ballot);
  /// This replica's proposer has answered.
  void on_told(const ChangeTold& told, RoleOutput& output);

  /// Nodes that are being added and don't vote yet, with their addresses.
  std::vector<Member> joining() const { return request_.invited(); }

 private:
  void end(Status status, const Error& why, RoleOutput& output);

  const PaxosOptions& options_;
  PendingChange request_;
  Error waits_for_;
  bool awaits_proposer_ = false;  // the last ChangeAsk has no answer yet
  bool has_asked_ = false;        // the proposer has seen this request
  Ballot leader_;                 // the greatest ballot that a leader has sent
  Instant check_at_ = never;
};

}  // namespace kv::paxos
