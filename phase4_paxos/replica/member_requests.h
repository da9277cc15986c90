// Requests of operators to change the members. They wait here until they are done or time out. This
// replica's proposer decides what is possible now, if it leads (reconfiguration.h). It is asked
// repeatedly until it answers.
#pragma once

#include <string>
#include <vector>

#include "common/core/time.h"
#include "common/kv/members/members.h"
#include "common/kv/members/pending_change.h"
#include "phase4_paxos/options.h"
#include "phase4_paxos/roles/local_messages.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

class MemberRequests {
 public:
  explicit MemberRequests(const PaxosOptions& options) : options_(options) {}

  /// Answered by `id`: at once if it is refused, when it is done, when this replica
  /// does not lead, or when options.command_patience ends.
  void ask(Instant now, RequestId id, const MemberChange& change, RoleOutput& output);
  /// `leader`: the current leader, or 0.
  void tick(Instant now, const DiskIdentity& identity, NodeId leader, RoleOutput& output);
  Instant wake_at() const { return request_ ? look_at_ : never; }

  /// A heartbeat has come. That of a new leader may end a transfer.
  void on_leader(Instant now, const Ballot& ballot);
  /// From this replica's proposer.
  void on_told(const ChangeTold& told, RoleOutput& output);

  /// Nodes that are being added and don't vote yet, with their addresses.
  std::vector<Member> joining() const { return request_.invited(); }

 private:
  void end(Status status, const std::string& why, RoleOutput& output);

  const PaxosOptions& options_;
  PendingChange request_;
  std::string waits_for_;
  bool awaits_proposer_ = false;  // it has not answered the last ChangeAsk
  bool has_asked_ = false;        // about this request
  Ballot leader_;                 // the greatest that was heard
  Instant look_at_ = never;
};

}  // namespace kv::paxos
