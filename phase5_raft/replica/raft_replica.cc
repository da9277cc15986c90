#include "phase5_raft/replica/raft_replica.h"

#include <utility>

#include "common/core/check.h"

namespace kv::raft {
namespace {

void answer_role_down(RequestId id, Effects& out) {
  out.answers.push_back(
      {id, {.status = Status::unavailable, .value = {}, .why = "the role raft is down"}});
}

}  // namespace

RaftReplica::RaftReplica(NodeId self, std::vector<NodeId> members, RaftReplicaOptions options)
    : self_(self), members_(std::move(members)), options_(options), seeds_(options.seed) {
  node_ = new_node();
}

std::unique_ptr<RaftNode> RaftReplica::new_node() {
  RaftReplicaOptions options = options_;
  options.seed = seeds_.next();
  ++restarts_;
  auto node = std::make_unique<RaftNode>(self_, members_, options);
  node->set_address(address_);
  return node;
}

void RaftReplica::set_address(const std::string& address) {
  address_ = address;
  node_->set_address(address);
}

void RaftReplica::receive(Instant now, NodeId from, ByteView message, Effects& out) {
  if (node_) {
    node_->receive(now, from, message, out);
  }
}

void RaftReplica::request(Instant now, RequestId id, const Command& command, Effects& out) {
  if (node_) {
    return node_->request(now, id, command, out);
  }
  answer_role_down(id, out);
}

void RaftReplica::tick(Instant now, Effects& out) {
  if (node_) {
    node_->tick(now, out);
  }
}

bool RaftReplica::begin_snapshot() {
  // On a full disk, the rest of a leader's snapshot would take the space of this one.
  if (node_ && !has_disk_space_) {
    node_->raft().drop_incoming_snapshot();
  }
  return node_ && !snapshot_ && node_->begin_snapshot();
}

Bytes RaftReplica::next_snapshot_piece() {
  if (!snapshot_) {
    check(node_ != nullptr);
    return node_->next_snapshot_piece();
  }
  Bytes chunk = snapshot_->next_snapshot_piece();
  if (chunk.empty()) {
    snapshot_.reset();
  }
  return chunk;
}

std::optional<Footprint> RaftReplica::footprint() const {
  return node_ ? std::optional{node_->footprint()} : std::nullopt;
}

void RaftReplica::check_invariants() const {
  if (node_) {
    node_->check_invariants();
  }
}

std::vector<DataDigest> RaftReplica::digests() const {
  return node_ ? node_->digests() : std::vector<DataDigest>{};
}

void RaftReplica::see_verdict(Instant /*now*/, DataVerdict verdict, Effects& /*out*/) {
  verdict_ = verdict;
  if (node_) {
    node_->see_verdict(verdict);
  }
}

// --- roles ---------------------------------------------------------------------------------------

bool RaftReplica::plays(std::string_view role) const {
  if (!node_ || verdict_ == DataVerdict::damaged) {
    return false;
  }
  const Role now = node_->raft().role();
  return role == "raft" || role == name_of(now) ||
         (role == "candidate" && now == Role::pre_candidate);
}

void RaftReplica::kill_role(std::string_view role) {
  check(has_role(role));
  end_node();
  recovering_.reset();
}

void RaftReplica::end_node() {
  if (node_) {
    last_members_ = node_->members();
  }
  if (node_ && node_->snapshot_open()) {
    snapshot_ = std::move(node_);  // the host still takes its chunks
  }
  node_.reset();
}

MemberList RaftReplica::members() const {
  return node_ ? node_->members() : last_members_;
}

FeatureLevel RaftReplica::feature_level() const {
  return node_ ? node_->identity().feature_level() : last_members_.feature_level;
}

bool RaftReplica::awaits_feature_level() const {
  return node_ && node_->identity().awaits_feature_level();
}

/// Versions of two RaftNodes are never the same.
std::uint64_t RaftReplica::members_version() const {
  return (restarts_ << 32) + (node_ ? node_->members_version() : 0);
}

void RaftReplica::change_members(Instant now, RequestId id, const MemberChange& change,
                                 Effects& out) {
  if (node_) {
    return node_->change_members(now, id, change, out);
  }
  answer_role_down(id, out);
}

RaftNode& RaftReplica::recovering_node() {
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
  node_ = std::move(recovering_);
  node_->start(now, out);
  if (verdict_) {
    node_->see_verdict(*verdict_);
  }
}

}  // namespace kv::raft
