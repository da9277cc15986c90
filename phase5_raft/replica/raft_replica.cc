#include "phase5_raft/replica/raft_replica.h"

#include <utility>

#include "common/core/check.h"

namespace kv::raft {
namespace {

void answer_role_down(RequestId id, Effects& out) {
  out.answers.push_back({id, {.status = Status::unavailable, .why = "the role raft is down"}});
}

}  // namespace

RaftReplica::RaftReplica(NodeId self, std::vector<NodeId> members, RaftReplicaOptions options)
    : self_(self), members_(std::move(members)), options_(options), seeds_(options.seed) {
  raft_store_ = new_node();
}

std::unique_ptr<RaftStore> RaftReplica::new_node() {
  RaftReplicaOptions options = options_;
  options.seed = seeds_.next();
  ++restarts_;
  auto node = std::make_unique<RaftStore>(self_, members_, options);
  node->set_address(address_);
  return node;
}

void RaftReplica::set_address(const std::string& address) {
  address_ = address;
  raft_store_->set_address(address);
}

void RaftReplica::receive(Instant now, NodeId from, ByteView message, Effects& out) {
  if (raft_store_) {
    raft_store_->receive(now, from, message, out);
  }
}

void RaftReplica::request(Instant now, RequestId id, const Command& command, Effects& out) {
  if (raft_store_) {
    return raft_store_->request(now, id, command, out);
  }
  answer_role_down(id, out);
}

void RaftReplica::tick(Instant now, Effects& out) {
  if (raft_store_) {
    raft_store_->tick(now, out);
  }
}

bool RaftReplica::begin_snapshot() {
  // On a full disk, the rest of a leader's snapshot would take the space of this one.
  if (raft_store_ && !has_disk_space_) {
    raft_store_->raft().drop_incoming_snapshot();
  }
  return raft_store_ && !snapshot_ && raft_store_->begin_snapshot();
}

Bytes RaftReplica::next_snapshot_piece() {
  if (!snapshot_) {
    check(raft_store_ != nullptr);
    return raft_store_->next_snapshot_piece();
  }
  Bytes chunk = snapshot_->next_snapshot_piece();
  if (chunk.empty()) {
    snapshot_.reset();
  }
  return chunk;
}

std::optional<Footprint> RaftReplica::footprint() const {
  return raft_store_ ? std::optional{raft_store_->footprint()} : std::nullopt;
}

void RaftReplica::check_invariants() const {
  if (raft_store_) {
    raft_store_->check_invariants();
  }
}

std::vector<DataDigest> RaftReplica::digests() const {
  return raft_store_ ? raft_store_->digests() : std::vector<DataDigest>{};
}

void RaftReplica::on_verdict(Instant /*now*/, DataVerdict verdict, Effects& /*out*/) {
  verdict_ = verdict;
  if (raft_store_) {
    raft_store_->on_verdict(verdict);
  }
}

// --- roles ---------------------------------------------------------------------------------------

bool RaftReplica::plays(std::string_view role) const {
  if (!raft_store_ || verdict_ == DataVerdict::damaged) {
    return false;
  }
  const Role now = raft_store_->raft().role();
  return role == "raft" || role == name_of(now) ||
         (role == "candidate" && now == Role::pre_candidate);
}

void RaftReplica::kill_role(std::string_view role) {
  check(has_role(role));
  end_node();
  recovering_.reset();
}

void RaftReplica::end_node() {
  if (raft_store_) {
    last_members_ = raft_store_->members();
  }
  if (raft_store_ && raft_store_->snapshot_open()) {
    snapshot_ = std::move(raft_store_);  // the host still takes its chunks
  }
  raft_store_.reset();
}

MemberList RaftReplica::members() const {
  return raft_store_ ? raft_store_->members() : last_members_;
}

FeatureLevel RaftReplica::feature_level() const {
  return raft_store_ ? raft_store_->identity().feature_level() : last_members_.feature_level;
}

bool RaftReplica::awaits_feature_level() const {
  return raft_store_ && raft_store_->identity().awaits_feature_level();
}

/// Versions of two RaftStores are never the same.
std::uint64_t RaftReplica::members_version() const {
  return (restarts_ << 32) + (raft_store_ ? raft_store_->members_version() : 0);
}

void RaftReplica::change_members(Instant now, RequestId id, const MemberChange& change,
                                 Effects& out) {
  if (raft_store_) {
    return raft_store_->change_members(now, id, change, out);
  }
  answer_role_down(id, out);
}

RaftStore& RaftReplica::recovering_node() {
  if (!recovering_) {
    recovering_ = new_node();
  }
  return *recovering_;
}

void RaftReplica::restore_role(std::string_view role, ByteView snapshot_chunk) {
  check(has_role(role));
  recovering_node().restore(snapshot_chunk);
}

void RaftReplica::recover_role(std::string_view role, ByteView record) {
  check(has_role(role));
  recovering_node().recover(record);
}

void RaftReplica::start_role(std::string_view role, Instant now, Effects& out) {
  check(has_role(role));
  recovering_node();
  end_node();  // the role may still be running
  raft_store_ = std::move(recovering_);
  raft_store_->start(now, out);
  if (verdict_) {
    raft_store_->on_verdict(*verdict_);
  }
}

}  // namespace kv::raft
