// One replica under Multi-Paxos: a proposer, an acceptor and a learner, which can crash and restart
// alone, and the frontend for its clients.
//
// The roles talk by messages, also within a replica. This class passes each message to the right
// roles (role.h), and runs them in its own calls. RolesApart runs them elsewhere.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "common/core/random.h"
#include "common/kv/replica.h"
#include "common/kv/roles.h"
#include "common/replica/members/digest_ladder.h"
#include "common/replica/members/members.h"
#include "phase4_paxos/acceptor.h"
#include "phase4_paxos/learner.h"
#include "phase4_paxos/members/configuration.h"
#include "phase4_paxos/members/member_requests.h"
#include "phase4_paxos/members/own_disk.h"
#include "phase4_paxos/options.h"
#include "phase4_paxos/proposer.h"
#include "phase4_paxos/requests/client_frontend.h"
#include "phase4_paxos/roles/role.h"
#include "phase4_paxos/roles/role_output.h"

namespace kv::paxos {

class PaxosReplica : public Replica, public Roles, public Members, public Audited {
 public:
  /// `members` are the founders, if `self` is among them; otherwise the nodes to ask. Records take
  /// precedence. At most voters_max.
  PaxosReplica(NodeId self, std::vector<NodeId> members, PaxosOptions options);

  void restore(ByteView snapshot_chunk) override;
  void recover(ByteView record) override;
  void start(Instant now, Effects& out) override;
  void receive(Instant now, NodeId from, ByteView message, Effects& out) override;
  void request(Instant now, RequestId id, const Command& command, Effects& out) override;
  void tick(Instant now, Effects& out) override;
  void set_has_space(bool has_disk_space) override { has_disk_space_ = has_disk_space; }
  Instant wake_at() const override;
  bool begin_snapshot() override;
  Bytes next_snapshot_piece() override;
  std::optional<Footprint> footprint() const override { return footprint_; }
  Bytes neutral_record() const override;
  void check_invariants() const override;
  /// Only chosen values are applied, and a majority of the acceptors has recorded them.
  bool answers_need_records() const override { return false; }
  bool takes_groups() const override { return true; }
  bool orders_writes() const override { return true; }
  MessageLabel label_of(ByteView message) const override { return label_of_message(message); }
  static MessageLabel label_of_message(ByteView message);
  std::string log_fields_of(ByteView message) const override;

  /// `leader` if a majority has promised its ballot; also each running role.
  bool plays(std::string_view role) const override;
  /// `proposer`, `acceptor`, `learner`, and `all` for the three together.
  bool has_role(std::string_view role) const override;
  void kill_role(std::string_view role) override;
  void restore_role(std::string_view role, ByteView snapshot_chunk) override;
  void recover_role(std::string_view role, ByteView record) override;
  void start_role(std::string_view role, Instant now, Effects& out) override;

  MemberList members() const override;
  std::uint64_t members_version() const override;
  void change_members(Instant now, RequestId id, const MemberChange& change, Effects& out) override;
  FeatureLevel feature_level() const override { return disk_.identity().feature_level(); }
  bool awaits_feature_level() const override;
  /// Call it before start(). See DiskIdentity.
  void set_address(const std::string& address) { disk_.identity().set_address(address); }

  std::vector<DataDigest> digests() const override { return digests_.all(); }
  bool has_halted() const override { return diverged_; }
  void on_verdict(Instant now, DataVerdict verdict, Effects& out) override;

  /// Passes on the snapshot with which a founder of a restored cluster starts.
  static void write_first_snapshot(const RestoredState& state, const OnChunk& on_chunk);
  /// For a backup of a stopped replica. Only after recover(), and in the place of start().
  Learner& recovered_learner() { return *recovering_.learner; }

  /// The round of the greatest ballot that was heard from a leader.
  std::uint64_t round() const { return frontend_.round(); }
  Slot applied() const { return applied_; }
  /// Only for metrics.
  struct Gauges {
    Slot chosen;  // the highest slot that a leader has called chosen
    std::uint64_t store_bytes = 0;
    std::uint64_t store_used_bytes = 0;
    std::uint64_t store_items = 0;
  };
  const Gauges& gauges() const { return gauges_; }
  /// Whether a write would succeed, as far as this replica knows: there is a leader, and it can
  /// answer.
  bool serves() const { return !refuses() && learner_ && frontend_.has_proposer(now_); }
  /// Whether the acceptor runs and has its memory.
  virtual bool acceptor_remembers() const { return acceptor() != nullptr; }

  /// Whether this disk may have an acceptor. Without one, the replica proposes and forwards
  /// nothing.
  bool may_vote() const { return disk_.votes(); }
  /// Whether the replica refuses clients: its log differs or is too new, or it is no member.
  bool refuses() const { return diverged_ || disk_.waits(); }

  // For checks, while no role runs on another thread:

  const Proposer* proposer() const { return proposer_.get(); }
  /// Null while the acceptor is down, or has not recovered its memory.
  const Acceptor* acceptor() const {
    return acceptor_ && acceptor_->remembers() ? acceptor_.get() : nullptr;
  }
  const Learner* learner() const { return learner_.get(); }
  const OwnDisk& disk() const { return disk_; }
  /// With options.watch_durability: everything that became durable in this process, in order.
  const std::vector<Stored>& witnessed() const { return witnessed_; }
  NodeId self() const { return self_; }
  /// The voters of the slots after the applied ones, as far as this replica knows.
  const Configurations& configurations() const { return configurations_; }

 protected:
  /// Whether this is a founder that no cluster has accepted yet, and the message is a cluster's.
  bool is_too_early_for(NodeId from, ByteView message) const;
  // For replicas whose roles run elsewhere: RolesApart.

  /// Hands a role over to the caller, who runs it until end(). Null if the role does not run here.
  Role* take(Part part);
  /// Called before a role is destroyed: from now on nobody may run it.
  virtual void end(Part part) { runs_elsewhere_[index_of(part)] = false; }
  /// Gets each message between parts of this replica, after the parts that run here.
  virtual void pass_on(Bytes) {}  // NOLINT(performance-unnecessary-value-param): overrides keep it
  /// The answers of `out` from `first` on are a learner's views: see RoleOutput::expect_view().
  void filter_views(std::size_t first, Effects& out);
  /// This replica's log differs from the others': no role may send anything.
  bool stopped() const { return diverged_; }

 private:
  enum class Voted : std::uint8_t { never, in_earlier_boots };

  /// The roles that are being restarted.
  struct Recovering {
    std::unique_ptr<Acceptor> acceptor;
    std::shared_ptr<Learner> learner;
    std::uint64_t boot = 0;
  };

  std::unique_ptr<Acceptor> new_acceptor() const;
  std::shared_ptr<Learner> new_learner();
  /// Null if the role is down.
  Role* role(Part part) const;
  /// Null if the role is down, or was taken.
  Role* here(Part part) const { return runs_elsewhere_[index_of(part)] ? nullptr : role(part); }
  void tick_role(Instant now, Part part);
  Parts roles_to_start(std::string_view role) const;

  void install_acceptor(std::unique_ptr<Acceptor> acceptor);
  void restore_into(Recovering& roles, ByteView chunk);
  void recover_into(Recovering& roles, ByteView record);
  std::uint64_t next_boot();
  void start_proposer(Instant now, std::uint64_t boot);
  void start_acceptor(std::uint64_t boot);
  void start_learner(Instant now);
  void become_member(Instant now);
  void follow_disk_state(Instant now);
  void leave_if_older_copy();
  bool halt_if_too_new();
  std::string why_refusing() const;
  void on_voters_changed(Instant now, VotersChanged changed);
  std::vector<NodeId> peers() const;
  void ask_to_join(Instant now);
  void on_join_request(Instant now, NodeId from, const JoinRequest& request);
  void serve_operator(Instant now);
  void complete_list(Instant now);
  bool is_member_list_incomplete() const;
  std::vector<NodeId> founders() const;
  void create_recovering_roles(std::string_view role);

  void dispatch(Instant now, NodeId from, ByteView message);
  void dispatch_accept(Instant now, ByteView message);
  void receive_in_host_part(Instant now, NodeId from, ByteView message);
  void on_progress(const Progress& progress);
  void dispatch_local(Instant now);
  void begin_voting(Instant now, Voted voted);
  bool durable() const { return options_.acceptor == AcceptorMemory::durable; }
  void witness_recovered();

  const NodeId self_;
  const std::vector<NodeId> members_;  // as in the flags
  const PaxosOptions options_;
  Random random_;
  RoleOutput output_;
  OwnDisk disk_;
  Instant join_request_at_{};        // when to ask again to join
  Instant complete_at_{};            // when to complete the member list; if it leads
  std::uint64_t last_boot_ = 0;      // the last boot number of this replica or its proposer
  std::uint64_t frontend_boot_ = 0;  // the boot number of this process
  Instant now_{};

  std::unique_ptr<Proposer> proposer_;
  std::unique_ptr<Acceptor> acceptor_;
  std::shared_ptr<Learner> learner_;
  std::array<bool, parts.size()> runs_elsewhere_{};  // by Part: taken
  Parts killed_{};                                   // the proposer or acceptor, until start_role()
  ClientFrontend frontend_;
  MemberRequests member_requests_;
  Configurations configurations_;   // as last reported by the learner …
  Slot configurations_slot_;        // … when it had applied this slot
  std::uint64_t waiting_boot_ = 0;  // a proposer with this boot awaits them; 0: none
  bool has_voted_ = false;          // this disk voted before this start
  std::optional<std::uint64_t> voting_incarnation_;  // none: it has not voted since this start
  std::vector<Member> joining_;                      // the nodes that members() lists as joining
  std::uint64_t joining_version_ = 0;
  std::unique_ptr<Acceptor> waiting_acceptor_;  // recovered, until the disk may vote
  Recovering recovering_;                       // roles; before start() all of them
  Slot applied_;                                // as the learner last reported
  bool diverged_ = false;
  bool has_disk_space_ = true;
  std::optional<Footprint> footprint_;  // as last reported by the learner
  DigestLadder digests_;                // the same
  std::optional<DataVerdict> verdict_;
  Gauges gauges_;

  // The running snapshot. Its learner stays until the end, even if the role crashes.
  std::shared_ptr<Learner> snapshot_source_;
  std::deque<Bytes> first_chunks_;

  std::vector<Stored> witnessed_;
};

}  // namespace kv::paxos
