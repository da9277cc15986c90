// The role `raft` of a replica, from its start to its crash: a member of the cluster, the store
// that its log is applied to, and the waiting requests. A RaftReplica loses this object when the
// role crashes.
//
// Only the leader proposes writes; other replicas forward them. Every replica answers reads. It
// asks the leader, which first confirms with a majority that it still leads, and then returns its
// commit index. The read waits until this replica has applied everything up to there. Everything
// that waits has a timeout and a limit. An answer is never a guess: `unavailable` if a write was
// certainly not executed and never will be, otherwise `unknown`.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "common/kv/replica.h"
#include "common/replica/members/digest_ladder.h"
#include "common/replica/members/disk_identity.h"
#include "common/replica/members/disk_identity_wiring.h"
#include "common/replica/members/members.h"
#include "common/store/state_machine.h"
#include "common/wire/log_events.h"
#include "phase5_raft/members/member_changes.h"
#include "phase5_raft/raft.h"
#include "phase5_raft/replica/replica_options.h"
#include "phase5_raft/requests/forwarded_writes.h"
#include "phase5_raft/requests/reads.h"

namespace kv::raft {

class RaftStore final : private StateSnapshots {
 public:
  RaftStore(NodeId self, const std::vector<NodeId>& members, const RaftReplicaOptions& options);
  RaftStore(const RaftStore&) = delete;
  RaftStore& operator=(const RaftStore&) = delete;
  ~RaftStore() override = default;

  // As in kv::Replica:
  void restore(ByteView snapshot_chunk);
  void recover(ByteView record);
  void start(Instant now, Effects& out);
  void receive(Instant now, NodeId from, ByteView message, Effects& out);
  void request(Instant now, RequestId id, const Command& command, Effects& out);
  void tick(Instant now, Effects& out);
  Instant wake_at() const;
  bool begin_snapshot();
  Bytes next_snapshot_piece();
  Footprint footprint() const;
  Bytes neutral_record() const;
  bool snapshot_open() const { return snapshot_open_; }
  void check_invariants() const;

  // As in kv::Members:
  MemberList members() const;
  std::uint64_t members_version() const { return members_version_ + changes_.version(); }
  void change_members(Instant now, RequestId id, const MemberChange& change, Effects& out);
  void set_address(const std::string& address) { identity_.set_address(address); }

  // As in kv::Audited:
  std::vector<DataDigest> digests() const { return digests_.all(); }
  void on_verdict(DataVerdict verdict);

  /// Produces the snapshot with which a founder of a restored cluster starts.
  static void write_first_snapshot(const RestoredState& state, const OnChunk& on_chunk);
  /// A backup of a stopped replica calls this instead of start(). It applies the rest of the log as
  /// if it were committed, and returns how many entries that were.
  std::size_t apply_undecided();
  /// Executes a read-only command after apply_undecided().
  void read_stopped(const Command& command, Reply& reply) { machine_->read(command, reply); }

  const Raft& raft() const { return raft_; }
  Raft& raft() { return raft_; }
  Index applied() const { return applied_; }
  const DiskIdentity& identity() const { return identity_; }
  /// Returns whether this replica has halted, because its state or its log differs from the
  /// others', or its log is too new for this program.
  bool diverged() const { return diverged_; }
  std::uint64_t checksum() const { return machine_->checksum(); }
  const StateMachine& machine() const { return *machine_; }

 private:
  class Identity final : public WiredDiskIdentity {
   public:
    using WiredDiskIdentity::WiredDiskIdentity;

   private:
    Bytes record_of(const DiskNote& note) override { return encode_record(DiskRecord{note}); }
  };
  /// A proposed command that is not yet applied, and the request that waits for its reply.
  struct Waiting {
    Index index;
    Term term;
    Instant until;
    NodeId from;               // the node that forwarded it; 0 for a local request
    std::uint64_t number = 0;  // the local request's ID, or the forwarder's number
    std::uint64_t boot = 0;    // the forwarder's boot
    bool repeated = false;     // an earlier leader may have the command too
    std::size_t commands = 1;  // more than 1 for a group

    bool is_same_request(const Waiting& other) const {
      return from == other.from && number == other.number && boot == other.boot;
    }
  };
  struct Replies {
    NodeId to;
    Forwarded message;
  };
  struct SeenBoot {  // a boot of a forwarder, and its last message in this leader's term
    std::uint64_t boot = 0;
    std::uint64_t sequence = 0;
    std::uint64_t taken = 0;  // the number of the last ordered write that this leader has taken
  };
  struct Sample {
    Index index;
    std::uint64_t checksum = 0;
  };

  // StateSnapshots:
  void begin_sending() override;
  Bytes next_chunk() override;
  void end_sending() override;
  Taken take_chunk(ByteView chunk, bool first) override;
  void install(Index last) override;

  // Messages for this class; Raft handles the others:
  void on(Instant now, NodeId from, const Forward& forward, Effects& out);
  void on(Instant now, NodeId from, const Forwarded& forwarded, Effects& out);
  void on(Instant now, NodeId from, const ReadQuery& query, Effects& out);
  void on(Instant now, NodeId from, const ReadGrant& grant, Effects& out);

  // Disks and members (raft_disks.cc):
  void start_disk(Instant now, Effects& out);
  void on_handshake(Instant now, NodeId from, const Handshake& handshake, Effects& out);
  void tick_disk(Instant now, Effects& out);
  void check_disk_identity(Instant now, Effects& out);
  void update_members(Instant now, Effects& out);
  void learn_members(Instant now, Effects& out);
  void complete_members(Instant now, Effects& out);
  bool halts_at(const Membership& membership);
  /// Returns whether this replica runs Raft: as a member, or as a node that the members bring up to
  /// date.
  bool takes_part() const { return identity_.may_vote() || identity_.is_expected(); }

  void after_step(Instant now, Effects& out);
  void on_new_leader(Instant now);
  void want_flush(Instant now);

  // Writes (raft_requests.cc):
  void propose(Instant now, const Command& command, Waiting who, Effects& out);
  bool join_waiting(const Command& command, const Waiting& who);
  const char* overload_reason() const;
  void flush_forwarded(Instant now, Effects& out);
  void want_flush_of_forwarded(Instant now);
  bool is_new_forward(Instant now, NodeId from, const Forward& forward, Effects& out);
  bool is_next_in_order(NodeId from, const Forward& forward, const ForwardedCommand& write);
  void send_result(const Waiting& waiting, Reply&& reply, Effects& out);
  void reply_to(NodeId forwarder, ForwardedReply reply, std::uint64_t boot);
  std::vector<ForwardedReply>& replies_for(NodeId forwarder, std::uint64_t boot);
  void flush_replies(Effects& out);
  std::size_t log_bytes_worth_keeping() const;
  void apply_committed(Effects& out);
  std::size_t reply_bytes_wanted(const Origin& origin) const;
  void apply_one(const EntryView& entry, Effects& out);
  void collect_truncated();
  void fail_unseen_writes(Effects& out);
  void resolve_earlier_terms(Effects& out);
  void expire_writes(Instant now, Effects& out);

  // Detecting divergence:
  void compare(const Sample& said, Effects& out);
  void sample();

  void sweep(Instant now, Effects& out);
  bool anything_waits() const;
  void answer(RequestId id, Status status, const char* why, Effects& out);
  void refuse_as_diverged(RequestId id, Effects& out);
  bool logs(Level level) const { return level >= options_.log_level; }
  void log_op(wire::Event event, Index index, const Command& command, Effects& out) const;

  const NodeId self_;
  const RaftReplicaOptions options_;
  Raft raft_;
  Identity identity_;
  Random disk_ids_;
  std::uint64_t new_cluster_id_ = 0;  // used if this replica is the first leader
  bool started_ = false;
  bool takes_part_ = false;  // as of the last check_disk_identity()
  Instant now_{};
  /// This ID is drawn at each start, so that replies to an earlier boot are recognized.
  std::uint64_t boot_ = 0;

  std::unique_ptr<StateMachine> machine_;
  std::unique_ptr<StateMachine> incoming_;  // a snapshot that is being received
  /// Holds the old state after a received snapshot replaced it, until its local snapshot is
  /// complete.
  std::unique_ptr<StateMachine> replaced_;
  Index applied_;
  bool snapshot_open_ = false;
  std::deque<Bytes> snapshot_front_;  // the local snapshot's chunks before the state's
  Stamper stamper_;
  Entry entry_;  // these four are reused, to avoid allocations
  Entry other_;
  Reply reply_;
  Bytes payload_;

  Term seen_term_;  // the leadership as of the last after_step()
  NodeId seen_leader_;
  std::uint64_t seen_truncations_ = 0;
  bool installed_ = false;  // a snapshot was received since the last after_step()
  bool flush_ = false;      // the next tick() sends the forwarded writes
  Instant sweep_at_ = never;

  std::deque<Waiting> waiting_;  // sorted by index
  /// These commands were deleted from our log. Another log may still have them.
  std::vector<Waiting> truncated_;
  Term applied_term_;  // of the last applied entry, as of the last resolve_earlier_terms()
  /// Maps the hash of a command's ID to its index, for the leader's own entries that are not
  /// applied.
  boost::unordered_flat_map<std::uint64_t, Index> proposed_;
  ForwardedWrites forwarded_{options_};
  Term led_term_;  // the last term that this node has led since its start
  std::map<NodeId, std::vector<SeenBoot>> seen_boots_;  // the forwarders of that term
  std::vector<Replies> replies_;

  Reads reads_{raft_, options_};

  MemberChanges changes_{self_, raft_, identity_, options_};
  Raft::ConfigurationMark seen_configuration_;
  std::uint64_t members_version_ = 1;
  Handshake last_handshake_;  // as in the last members()
  std::uint64_t newest_ = 0;  // the version of the newest known list, as in the last members()
  bool may_complete_ = true;  // the member list may lack something that is known

  DigestLadder digests_;
  std::optional<DataVerdict> verdict_;  // without one, only the leader's samples are compared
  std::deque<Sample> samples_;
  std::optional<Sample> leader_sample_;  // for an index that is not yet applied here
  Index compared_;
  bool diverged_ = false;
};

}  // namespace kv::raft
