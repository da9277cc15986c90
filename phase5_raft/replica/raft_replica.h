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
#include "phase5_raft/replica/raft_store.h"

namespace kv::raft {

class RaftReplica : public Replica, public Roles, public Members, public Audited {
 public:
  RaftReplica(NodeId self, std::vector<NodeId> members, RaftReplicaOptions options);

  void restore(ByteView snapshot_chunk) override { raft_store_->restore(snapshot_chunk); }
  void recover(ByteView record) override { raft_store_->recover(record); }
  void start(Instant now, Effects& out) override { raft_store_->start(now, out); }
  void receive(Instant now, NodeId from, ByteView message, Effects& out) override;
  void request(Instant now, RequestId id, const Command& command, Effects& out) override;
  void tick(Instant now, Effects& out) override;
  void set_has_space(bool has_disk_space) override { has_disk_space_ = has_disk_space; }
  Instant wake_at() const override { return raft_store_ ? raft_store_->wake_at() : never; }
  bool begin_snapshot() override;
  Bytes next_snapshot_piece() override;
  std::optional<Footprint> footprint() const override;
  Bytes neutral_record() const override {
    return raft_store_ ? raft_store_->neutral_record() : Bytes{};
  }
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
  bool has_halted() const override { return raft_store_ && raft_store_->raft().is_contradicted(); }
  void on_verdict(Instant now, DataVerdict verdict, Effects& out) override;

  /// Returns null while the role is down.
  const RaftStore* raft_store() const { return raft_store_.get(); }
  RaftStore* raft_store() { return raft_store_.get(); }

 private:
  std::unique_ptr<RaftStore> new_node();
  RaftStore& recovering_node();
  void end_node();

  const NodeId self_;
  const std::vector<NodeId> members_;
  const RaftReplicaOptions options_;
  std::string address_;
  Random seeds_;  // for the nodes
  std::unique_ptr<RaftStore> raft_store_;
  std::uint64_t restarts_ = 0;
  bool has_disk_space_ = true;
  std::optional<DataVerdict> verdict_;     // it outlasts the role
  MemberList last_members_;                // while the role is down
  std::unique_ptr<RaftStore> recovering_;  // being recovered
  std::unique_ptr<RaftStore> snapshot_;    // crashed, but a snapshot of it is being taken
};

}  // namespace kv::raft
