// Changes of the members by an operator (kv::Members). The leader makes them step by step, and each
// step is an entry in the log. A repeated request finds the steps that are done, so no other state
// is needed.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/core/time.h"
#include "common/kv/disk_identity.h"
#include "common/kv/members.h"
#include "common/kv/replica.h"
#include "phase5_raft/raft.h"
#include "phase5_raft/replica_options.h"

namespace kv::raft {

class MemberChanges {
 public:
  MemberChanges(NodeId self, Raft& raft, const DiskIdentity& identity,
                const RaftReplicaOptions& options)
      : self_(self), raft_(raft), identity_(identity), options_(options) {}

  void ask(Instant now, RequestId id, const MemberChange& change, Effects& out);
  /// A node says which disk it has. Only disks that are not in the member list are remembered.
  void on_stranger(NodeId node, std::uint64_t disk);

  /// After each step of Raft. `moved`: there is another configuration.
  void after_step(Instant now, bool moved, Effects& out);
  Instant wake_at() const { return change_ ? change_->look_at : never; }

  /// A node that is about to be added: it must be reached, to be asked for its disk.
  const std::optional<Member>& joining() const { return joining_; }
  /// Whether an `add` still waits for joining().
  bool invites() const {
    return joining_ && change_ && change_->what.verb == MemberVerb::add &&
           change_->what.node == joining_->node;
  }
  /// Rises whenever joining() or invites() changes.
  std::uint64_t version() const { return version_; }

 private:
  struct Change {
    MemberChange what;
    std::vector<RequestId> asked;
    Instant since;
    Instant until;
    Instant look_at{};   // when to check again if nothing happens
    bool begun = false;  // a transfer has begun
  };

  void go_on(Instant now, Effects& out);
  void go_on_without_leadership(Instant now, Effects& out);
  // Each step returns what the change waits for:
  std::string add(Instant now, Effects& out);
  std::string remove(Instant now, Effects& out);
  std::string transfer(Instant now, Effects& out);
  std::string begin(Instant now, const Membership& next, Effects& out);
  bool hears(NodeId node, Instant since, Instant now) const;
  bool has_lost_disk(Instant now, NodeId node) const;
  void end(Status status, const std::string& why, Effects& out);
  void join(std::optional<Member> node);

  const NodeId self_;
  Raft& raft_;
  const DiskIdentity& identity_;
  const RaftReplicaOptions& options_;
  std::optional<Change> change_;
  std::optional<Member> joining_;
  std::map<NodeId, std::uint64_t> strangers_;  // disks that are not in the member list
  std::uint64_t version_ = 0;
};

}  // namespace kv::raft
