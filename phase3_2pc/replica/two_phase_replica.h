// Two-phase commit as a Replica: one of N copies of the store that change together or not at all.
//
// Any replica serves a GET from its own copy, while it holds a ReadLease. It waits only for a key
// that it has promised to change, since no client can have seen a change before every replica
// promised it. An update goes to its key's home, whose UpdateScheduler queues updates of the same
// key. (Without homes, the replica that received it coordinates, and wait-die resolves conflicts.)
// The update becomes a transaction that all replicas must promise. So if one replica is down, no
// update is possible, while reads continue. If a coordinator crashes between the promises and its
// decision, the keys stay in doubt until it is back.
//
// A turn collects messages and records; tick() sends them: one message for each peer and kind, and
// few records.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "common/core/random.h"
#include "common/core/turn_budget.h"
#include "common/kv/replica.h"
#include "common/kv/roles.h"
#include "common/replica/members/audited.h"
#include "common/replica/members/disk_identity.h"
#include "common/replica/members/disk_identity_wiring.h"
#include "common/replica/members/members.h"
#include "common/store/backup/restored_state.h"
#include "phase3_2pc/catch_up/snapshot_receiver.h"
#include "phase3_2pc/catch_up/snapshot_sender.h"
#include "phase3_2pc/coordinator.h"
#include "phase3_2pc/members/known_processes.h"
#include "phase3_2pc/members/member_changes.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/options.h"
#include "phase3_2pc/participant.h"
#include "phase3_2pc/replica/outbox.h"
#include "phase3_2pc/replica/peer_health.h"
#include "phase3_2pc/replica/shared_rounds.h"
#include "phase3_2pc/requests/forwards.h"
#include "phase3_2pc/requests/read_lease.h"
#include "phase3_2pc/requests/replies.h"
#include "phase3_2pc/requests/update_scheduler.h"

namespace kv::two_phase {

class TwoPhaseReplica : public Replica, public Roles, public Members, public Audited {
 public:
  /// `members` are the founders, the same list at each replica. If `self` is not among them, it
  /// asks them to let it join; then the list may be empty. Later changes come from the records.
  TwoPhaseReplica(NodeId self, const std::vector<NodeId>& members, TwoPhaseOptions options);

  void restore(ByteView chunk) override;
  void recover(ByteView record) override;
  void start(Instant now, Effects& out) override;
  void receive(Instant now, NodeId from, ByteView message, Effects& out) override;
  void request(Instant now, RequestId id, const Command& command, Effects& out) override;
  void tick(Instant now, Effects& out) override;
  void set_has_space(bool has_disk_space) override;
  Instant wake_at() const override;
  bool begin_snapshot() override;
  Bytes next_snapshot_piece() override;
  std::optional<Footprint> footprint() const override;
  Bytes neutral_record() const override;
  /// The votes, the decision and the answer wait for two syncs each.
  int syncs_per_write() const override { return 6; }
  void check_invariants() const override;
  MessageLabel label_of(ByteView message) const override { return label_of_message(message); }
  static MessageLabel label_of_message(ByteView message);
  std::string log_fields_of(ByteView message) const override;

  // Roles: coordinator and participant. A replica is `leader` while it has running transactions.
  bool plays(std::string_view role) const override;
  bool has_role(std::string_view role) const override;
  void kill_role(std::string_view role) override;
  void restore_role(std::string_view role, ByteView chunk) override;
  void recover_role(std::string_view role, ByteView record) override;
  void start_role(std::string_view role, Instant now, Effects& out) override;

  MemberList members() const override;
  std::uint64_t members_version() const override { return members_version_ + changes_.version(); }
  void change_members(Instant now, RequestId id, const MemberChange& change, Effects& out) override;
  FeatureLevel feature_level() const override { return identity_.feature_level(); }
  bool awaits_feature_level() const override { return identity_.awaits_feature_level(); }
  /// Call it before start(). See DiskIdentity.
  void set_address(const std::string& address) { identity_.set_address(address); }

  std::vector<DataDigest> digests() const override;
  Suspicion suspicion() const override { return suspicion_; }
  void on_verdict(Instant now, DataVerdict verdict, Effects& out) override;
  /// Whether the replicas compare all their data. Meanwhile no transaction begins.
  bool compares_data() const { return verdict_ >= DataVerdict::questioned; }

  /// Passes on the snapshot with which a founder of a restored cluster starts.
  static void write_first_snapshot(const RestoredState& state, const OnChunk& on_chunk);
  /// Takes the place of start() in the backup of a stopped replica: see Participant. Returns
  /// nothing if the store is only a part of another replica's.
  std::optional<std::size_t> apply_undecided();
  /// Executes a command that changes nothing, after apply_undecided().
  void read_stopped(const Command& command, Reply& reply) { participant_.read_now(command, reply); }

  const Participant& participant() const { return participant_; }
  const Coordinator& coordinator() const { return coordinator_; }
  const UpdateScheduler& scheduler() const { return scheduler_; }
  const KnownProcesses& processes() const { return processes_; }
  const DiskIdentity& identity() const { return identity_; }
  const MemberChanges& changes() const { return changes_; }
  const PeerHealth& peer_health() const { return peer_health_; }
  NodeId home_of(std::string_view key) const;
  bool participant_runs() const { return alive_.participant; }
  bool coordinator_runs() const { return alive_.coordinator; }
  /// This replica is a member, and no peer that has answered since the start knows more than it
  /// does.
  bool takes_part() const {
    return identity_.may_vote() && (heard_ || changes_.now().members.size() == 1) && !is_halted();
  }
  /// Whether it serves clients. It does not while it may have been removed.
  bool serves() const { return takes_part() && !changes_.is_leaving(); }
  /// Whether it also answers from its own copy, as of the last call that told the time.
  bool reads() const { return serves() && lease_.is_held(); }

 private:
  enum class Chunk : std::uint8_t { head = 1, items, end };
  enum class Part : std::uint8_t { coordinator, participant };

  struct RoleFlags {
    bool coordinator;
    bool participant;
  };
  struct Early {  // a request that waits until this replica takes part, has a lease, or has time
    Instant deadline;
    RequestId id;
    Command command;
  };
  struct Head;
  class Identity final : public WiredDiskIdentity {
   public:
    using WiredDiskIdentity::WiredDiskIdentity;

   private:
    /// Returns one item of a record. The Outbox joins the items of a turn.
    Bytes record_of(const DiskNote& note) override { return wire::encode(KnownDisk::of(note)); }
  };

  void restore_chunk(ByteView chunk, std::optional<Part> only, Bytes& head_so_far);
  void restore_received(ByteView chunk);
  void recover_record(ByteView record, std::optional<Part> only);
  void route(Instant now, NodeId from, MessageKind kind, ByteView body, Effects& out);
  template <typename Item, typename OnItem>
  void for_each_item(Instant now, NodeId from, MessageKind kind, ByteView body, Effects& out,
                     OnItem on_item);
  void on_header(Instant now, NodeId from, MessageKind kind, const Header& header);
  void on_vote(Instant now, NodeId from, const Vote& vote, Effects& out);
  void on_inquiry(Instant now, NodeId from, const TxnId& txn, Effects& out);
  void on_heartbeat(Instant now, NodeId from, const Heartbeat& heartbeat, Effects& out);
  void update(Instant now, RequestId id, const Command& command, Effects& out);
  void execute(Instant now, RequestId id, const Command& command, Effects& out);
  void resume_queued_reads(Instant now, Effects& out);
  void refuse_early(RequestId id, Effects& out) const;
  void resume_early_requests(Instant now, Effects& out);
  void recover_members(RecordKind kind, ByteView record);
  void recover_disk(const KnownDisk& known);
  void queue_for_flush(Effects of_identity);
  void start_disk(Instant now);
  void tick_disk(Instant now);
  void log_lost_disk(NodeId of, NodeId from, Effects& out) const;
  void compare_processes(Instant now, NodeId from, const Heartbeat& heartbeat, Effects& out);
  void leave_if_older_copy(Instant now, NodeId from, const Heartbeat& heartbeat, Effects& out);
  void begin_process();
  ProcessOfNode own_process() const;
  void abandon_disk(Instant now, NodeId from, Effects& out);
  void on_handshake(Instant now, NodeId from, const Handshake& handshake, Effects& out);
  bool route_about_members(Instant now, NodeId from, MessageKind kind, ByteView body);
  void on_lease(Instant now, NodeId from, MessageKind kind, const LeaseMessage& message);
  void on_snapshot_chunk(NodeId from, const SnapshotChunk& chunk);
  void advance_member_changes(Instant now, Effects& out);
  void continue_transfer(Instant now);
  void end_transfer();
  void adopt(Instant now, const Configured& configured, Effects& out);
  bool open_snapshot();
  Bytes next_chunk();
  void leave();
  void crash_coordinator();
  Heartbeat heartbeat() const;
  /// Whether this replica waits for a member list that names its disk.
  bool is_out() const { return identity_.state() == DiskMemberState::waiting; }
  /// Whether the data has a feature level that this program lacks, or is damaged. Then the replica
  /// does nothing.
  bool is_halted() const {
    return identity_.has_too_new_data() || verdict_ == DataVerdict::damaged;
  }
  void suspect(NodeId peer) { suspicion_ = {suspicion_.number + 1, peer}; }
  bool is_digest_due() const;
  bool can_take(const Command& command) const;
  bool must_wait(const Command& command) const { return !can_take(command) && !is_out(); }
  std::vector<NodeId> peers() const;
  void on_link_signal(Instant now, NodeId from, const wire::LinkSignal& signal);
  bool alarm_due(Instant now, NodeId about);
  void flush(Instant now, Effects& out);
  bool may_share_rounds() const;
  Header header() const;
  bool is_member(NodeId node) const;
  bool is_well_formed(NodeId from, const Transaction& transaction) const;
  void log_malformed(NodeId from, Effects& out) const;

  const NodeId self_;
  const TwoPhaseOptions options_;
  Random random_;
  std::uint64_t process_id_ = 0;  // drawn by start()
  Outbox outbox_;
  PeerHealth peer_health_;
  Forwards forwards_;
  Participant participant_;
  Coordinator coordinator_;
  Replies replies_;
  UpdateScheduler scheduler_;
  SharedRounds rounds_;
  Identity identity_;
  KnownProcesses processes_;
  std::uint64_t old_disk_ = 0;  // this replica's disk ID, from a record that is not `whole`
  ReadLease lease_;
  MemberChanges changes_;
  std::uint64_t members_version_ = 0;
  SnapshotSender snapshot_sender_;
  SnapshotReceiver snapshot_receiver_;
  std::vector<LogEvent> notes_;     // they wait for Effects
  RoleFlags alive_{true, true};     // none while this replica is no member
  RoleFlags killed_{false, false};  // and not started again: what they knew is only on the disk
  bool heard_ = false;              // a peer with `tells` has answered since the start
  std::map<NodeId, Instant> alarmed_at_;
  std::deque<Early> early_;
  TurnBudget read_budget_{options_.turn_work_max};
  std::deque<Early> queued_reads_;  // they wait for that budget
  DataVerdict verdict_ = DataVerdict::sound;
  Suspicion suspicion_;
  std::optional<DataDigest> digest_;  // only while compares_data()
  Instant heartbeat_at_ = never;
  Instant later_at_ = never;  // when records that are not urgent leave

  // Snapshots that are being read (the head comes in parts) or written:
  Bytes head_in_;
  Bytes received_head_;            // of the snapshot that this replica gets as a new member
  bool has_partial_copy_ = false;  // that snapshot has begun and not ended
  Bytes head_out_;
  std::size_t head_out_done_ = 0;
  Chunk next_chunk_ = Chunk::end;
  bool snapshot_open_ = false;  // the snapshot is for the host, not for a new member
};

}  // namespace kv::two_phase
