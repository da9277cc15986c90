// The store on Raft as a Replica. Its only role, `raft`, can crash: it loses its memory and keeps
// its records.
#pragma once

#include <memory>
#include <vector>

#include "common/core/random.h"
#include "common/kv/replica.h"
#include "common/kv/roles.h"
#include "common/replica/members/audited.h"
#include "common/replica/members/members.h"
#include "phase5_raft/replica/raft_node.h"

namespace kv::raft {

class RaftReplica : public Replica, public Roles, public Members, public Audited {
 public:
  RaftReplica(NodeId self, std::vector<NodeId> members, RaftReplicaOptions options);

  void restore(ByteView snapshot_chunk) override { node_->restore(snapshot_chunk); }
  void recover(ByteView record) override { node_->recover(record); }
  void start(Instant now, Effects& out) override { node_->start(now, out); }
  void receive(Instant now, NodeId from, ByteView message, Effects& out) override;
  void request(Instant now, RequestId id, const Command& command, Effects& out) override;
  void tick(Instant now, Effects& out) override;
  void see_room(bool has_room) override { has_disk_space_ = has_room; }
  Instant wake_at() const override { return node_ ? node_->wake_at() : never; }
  bool begin_snapshot() override;
  Bytes next_snapshot_piece() override;
  std::optional<Footprint> footprint() const override;
  Bytes neutral_record() const override { return node_ ? node_->neutral_record() : Bytes{}; }
  void check_invariants() const override;
  /// Only committed entries are applied, and a majority has them on disk.
  bool answers_need_records() const override { return false; }
  bool takes_groups() const override { return true; }
  bool orders_writes() const override { return true; }
  MessageLabel label_of(ByteView message) const override { return label_of_message(message); }
  static MessageLabel label_of_message(ByteView message);
  std::string log_fields_of(ByteView message) const override;

  bool plays(std::string_view role) const override;
  bool has_role(std::string_view role) const override { return role == "raft"; }
  void kill_role(std::string_view role) override;
  void restore_role(std::string_view role, ByteView snapshot_chunk) override;
  void recover_role(std::string_view role, ByteView record) override;
  void start_role(std::string_view role, Instant now, Effects& out) override;

  /// Returns the last known list while the role is down.
  MemberList members() const override;
  std::uint64_t members_version() const override;
  void change_members(Instant now, RequestId id, const MemberChange& change, Effects& out) override;
  FeatureLevel feature_level() const override;
  bool awaits_feature_level() const override;
  /// The host calls this before start(). See DiskIdentity.
  void set_address(const std::string& address);

  std::vector<DataDigest> digests() const override;
  bool has_halted() const override { return node_ && node_->raft().is_contradicted(); }
  void see_verdict(Instant now, DataVerdict verdict, Effects& out) override;

  /// Returns null while the role is down.
  const RaftNode* raft_node() const { return node_.get(); }
  RaftNode* raft_node() { return node_.get(); }

 private:
  std::unique_ptr<RaftNode> new_node();
  RaftNode& recovering_node();
  void end_node();

  const NodeId self_;
  const std::vector<NodeId> members_;
  const RaftReplicaOptions options_;
  std::string address_;
  Random seeds_;  // for the nodes
  std::unique_ptr<RaftNode> node_;
  std::uint64_t restarts_ = 0;
  bool has_disk_space_ = true;
  std::optional<DataVerdict> verdict_;    // it outlasts the role
  MemberList last_members_;               // while the role is down
  std::unique_ptr<RaftNode> recovering_;  // being recovered
  std::unique_ptr<RaftNode> snapshot_;    // crashed, but a snapshot of it is being taken
};

}  // namespace kv::raft
