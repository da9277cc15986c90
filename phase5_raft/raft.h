// Raft for entries of any content: all members get the same log in the same order, although
// messages are lost, members crash, and the network splits.
//
// Like a Replica, it does no I/O: it is told messages and time, answers with Effects, and advances
// commit(). It knows nothing about the store; its owner applies what is committed.
//
// This class has the paper's state and rules. Each group of rules has a file:
//
//   raft.cc              5.1          terms and roles; the start; time
//   raft_election.cc     5.2, 5.4.1   RequestVote
//   raft_append.cc       5.3          AppendEntries at the follower
//   raft_replication.cc  5.3, 5.4.2   AppendEntries at the leader; what is committed
//   raft_membership.cc   6            joint consensus
//   raft_snapshot.cc     7            InstallSnapshot
//   raft_extensions.cc   8            reads; and what the paper does not have
//
// The machinery around the rules is in the classes of parts/. Each owns its
// state, and none knows Raft.
//
// What collects between two calls of tick() leaves with the second: one message for each peer, and
// one record. The leader's messages do not wait for its own disk. It counts itself when a message
// to itself, which does wait, comes back. If its disk does not respond for an election timeout, the
// leader steps down. A replica whose disk hangs neither votes nor asks for votes.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "common/core/ids.h"
#include "common/core/level.h"
#include "common/core/random.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/wire/link_signal.h"
#include "common/wire/logfmt.h"
#include "phase5_raft/membership.h"
#include "phase5_raft/messages.h"
#include "phase5_raft/parts/append_encoder.h"
#include "phase5_raft/parts/candidacy.h"
#include "phase5_raft/parts/configurations.h"
#include "phase5_raft/parts/election_backoff.h"
#include "phase5_raft/parts/followers.h"
#include "phase5_raft/parts/heartbeat_rounds.h"
#include "phase5_raft/parts/known_disks.h"
#include "phase5_raft/parts/leader_disk.h"
#include "phase5_raft/parts/leadership_transfer.h"
#include "phase5_raft/parts/reorder_buffer.h"
#include "phase5_raft/parts/snapshot_receiver.h"
#include "phase5_raft/parts/snapshot_sender.h"
#include "phase5_raft/parts/state_snapshots.h"
#include "phase5_raft/raft_log.h"
#include "phase5_raft/raft_options.h"

namespace kv::raft {

enum class Role : std::uint8_t { follower, pre_candidate, candidate, leader };
std::string_view name_of(Role role);

class Raft {
 public:
  /// `membership` is valid until the log has one. Without voters, this replica joins an existing
  /// cluster. `state` may be null: then never drop anything from the log.
  Raft(NodeId self, Membership membership, const RaftOptions& options, StateSnapshots* state);
  virtual ~Raft() = default;
  Raft(const Raft&) = delete;
  Raft& operator=(const Raft&) = delete;

  // After a start: first the snapshot's content, then the records, then start().

  struct Saved {  // everything in a snapshot except the applied state and the later entries
    HardState hard;
    Index applied;
    Term applied_term;
    Membership membership;  // after entry `applied`

    static void fields(auto& self, auto& visit) {
      visit("hard", self.hard);
      visit("applied", self.applied.value);
      visit("applied_term", self.applied_term.value);
      visit("membership", self.membership);
    }
  };
  /// What a snapshot needs besides the entries from applied + 1 on. Not during
  /// receiving_snapshot().
  Saved saved() const;
  void restore(const Saved& saved);
  void restore_entries(ByteView entries);
  void recover(const HardState& record);
  void recover(const EntriesRecord& record);
  void recover(const InstallSnapshot& record);
  void start(Instant now, Effects& out);

  // Messages and time:

  void on(Instant now, NodeId from, const RequestVote& request, Effects& out);
  void on(Instant now, NodeId from, const Vote& vote, Effects& out);
  void on(Instant now, NodeId from, const AppendEntries& append, Effects& out);
  void on(Instant now, NodeId from, const Appended& appended, Effects& out);
  void on(Instant now, NodeId from, const InstallSnapshot& install, Effects& out);
  void on(Instant now, NodeId from, const Installed& installed, Effects& out);
  void tick(Instant now, Effects& out);
  Instant wake_at() const;

  // The owner's requests:

  /// Adds an entry to the leader's log. It leaves with the next tick(). check() that it leads.
  /// `clients` is the number of clients that wait for the entry.
  Index propose(Instant now, EntryKind kind, ByteView payload, std::size_t clients = 1);
  /// Raft 6: changes the configuration by way of a joint one; the final one follows automatically.
  /// Returns null, or the reason: it does not lead, or the last change is still running.
  const char* change_membership(Instant now, const Membership& next, Effects& out);
  /// Everything up to `index` is applied.
  void applied(Index index) { applied_ = std::max(applied_, index); }
  /// Drops applied entries from memory until about `bytes_kept` are left. While a follower receives
  /// a snapshot, the entries after it are kept too, if all together have at most
  /// `bytes_for_catch_up`. Beyond that, the follower will need another snapshot.
  void trim_log(std::size_t bytes_kept, std::size_t bytes_for_catch_up);

  // Queries:

  NodeId self() const { return self_; }
  Role role() const { return role_; }
  bool leads() const { return role_ == Role::leader; }
  bool may_propose() const { return leads() && !transfer_.running(); }
  Term term() const { return term_; }
  NodeId voted_for() const { return voted_for_; }
  /// The leader of this term; 0 if it is not known.
  NodeId leader() const { return leader_; }
  /// When the leader of this term was last heard; before that, the time of the start.
  Instant heard_at() const { return heard_at_; }
  Index commit() const { return commit_; }
  /// The highest index that a leader has called committed. Only for metrics.
  Index commit_heard() const { return commit_heard_; }
  const RaftLog& log() const { return log_; }
  /// For a follower: its log equals the leader's up to here.
  Index matched() const { return matched_; }
  void check_invariants() const;

  // Configurations (Raft 6):

  const Membership& membership() const { return configurations_.latest(); }
  /// The last committed configuration and its index.
  const std::pair<Index, Membership>& committed_membership() const {
    return configurations_.at(commit_);
  }
  /// The last configuration is committed, and it is not joint.
  bool settled() const;
  /// All nodes in the committed configuration and later ones, sorted.
  std::vector<NodeId> reachable() const { return configurations_.members_since(commit_); }
  /// What the latest configuration with `node` says about it; null if there is none.
  const MemberFacts* facts_of(NodeId node) const { return configurations_.facts_of(node); }
  /// Changes whenever a configuration is added, removed or committed.
  struct ConfigurationMark {
    Index last;
    Term term;
    Index committed;

    bool operator==(const ConfigurationMark&) const = default;
  };
  ConfigurationMark configuration_mark() const;
  /// For the leader: how many entries `node` lacks. Nothing if it does not follow yet.
  std::optional<std::uint64_t> entries_behind(NodeId node, Instant now) const;
  /// For the leader: whether a quorum of `next` was heard after `since`, and within an election
  /// timeout.
  bool hears_quorum_of(const Membership& next, Instant since, Instant now) const {
    return followers_.quorum_answered(next, since, now);
  }

  // Snapshots between members (Raft 7):

  bool sending_snapshot() const { return snapshot_sender_.sending(); }
  bool receiving_snapshot(Instant now) const { return snapshot_receiver_.receiving(now); }
  /// The owner's local snapshot waits for the one that is being received. No other may be received
  /// before it.
  void defer_incoming_snapshots() { snapshot_receiver_.defer_new(true); }
  /// A local snapshot may begin. An incoming one without progress must not continue after it,
  /// because the records of its chunks will be deleted.
  void drop_incoming_snapshot() {
    snapshot_receiver_.drop();
    snapshot_receiver_.defer_new(false);
  }
  // Their names in version 0.2:
  bool sending_image() const { return sending_snapshot(); }
  bool receiving_image(Instant now) const { return receiving_snapshot(now); }
  void hold_images_back() { defer_incoming_snapshots(); }
  void let_go_of_image() { drop_incoming_snapshot(); }

  // Reads (Raft 8):

  /// A leader may serve reads after it has committed an entry of its own term.
  bool knows_commit() const { return leads() && commit_ >= term_start_; }
  /// With the next tick(), the leader asks all members to confirm that it leads. When
  /// confirmed_round() reaches the returned number, it did lead at the time of this call.
  std::uint64_t confirm(Instant now);
  std::uint64_t confirmed_round() const { return rounds_.confirmed(); }
  /// A follower with entries on their way to its disk is asked apart from the heartbeats. It
  /// answers from memory.
  void on(Instant now, NodeId from, const Confirm& confirm, Effects& out);
  void on(Instant now, NodeId from, const Confirmed& confirmed, Effects& out);
  /// The leader said in this term that everything up to `commit` is committed.
  void learn_commit(Term term, Index commit);

  // Beyond the paper:

  /// Transfers leadership to `to`, a voter that was heard within an election timeout; or, if `to`
  /// is 0, to the most advanced of those. It gives up after an election timeout. Meanwhile the
  /// leader accepts no new entries. So after a failure it waits as long before the next transfer
  /// without a named node, and then prefers another node. Returns null, or the reason why it is not
  /// possible.
  const char* transfer(Instant now, NodeId to, Effects& out);
  void on(Instant now, NodeId from, const TimeoutNow& timeout, Effects& out);
  /// This member is about to stop: it refuses transfers from now on. A leader hands over to the
  /// first voter that stays and has the whole log, and gives up at `until`. False if too few stay.
  /// Call it after each step.
  bool resign(Instant now, Instant until, Effects& out);
  void on(Instant now, NodeId from, const Stopping& stopping, Effects& out);
  /// Heartbeats and their answers queue behind a long message, so its bytes count in their place.
  /// A leader whose port refuses connections is given up at once.
  void on(Instant now, NodeId from, const wire::LinkSignal& signal, Effects& out);
  /// With the next tick(), the leader sends a message to `to`, as if a heartbeat were due.
  void beat(Instant now, NodeId to);
  /// The checksum that heartbeats carry, to detect different states; see AppendEntries.
  void sample(Index index, std::uint64_t checksum) { encoder_.sample(index, checksum); }

  /// The disk on which this replica runs, and whether it may speak (DiskIdentity). The default is
  /// disk 0, which may speak. A disk that may not speak does not vote, and its acknowledgements
  /// don't count, but it receives entries.
  void live_on(Instant now, std::uint64_t disk, bool speaks, Effects& out);
  /// Information that the member list may lack. When this replica leads, it completes the list with
  /// its first entry of the term. Returns whether any of it is new.
  bool know_disks(std::uint64_t cluster, std::vector<MemberFacts> disks) {
    return disks_.set_members(cluster, std::move(disks));
  }
  /// See DiskIdentity::founding_level(), for the members of membership().
  void know_founding_level(FeatureLevel level) { disks_.set_founding_level(level); }
  /// The member list with everything that is known.
  Membership completed_membership() const { return disks_.complete(membership()); }
  /// A leader has shown that this disk lost entries that it had acknowledged. So it is an old copy.
  bool lost_entries() const { return disks_.lost_entries(); }

 protected:
  // What cs3700/cs3700_raft.h does differently, because there each message costs:

  /// Before the leader's messages leave. `fresh`: there are new entries.
  virtual void choose_followers(Instant /*now*/, bool /*fresh*/) {}
  /// When the leader sends although nothing is new and no heartbeat is due.
  virtual Instant send_again_at(Instant /*now*/) const { return never; }
  virtual void on_commit(Effects& /*out*/) {}
  /// How much longer than others this member waits before it asks for votes.
  virtual Duration election_delay() const { return {}; }
  /// Whether this member helps no other to become leader, in any term.
  virtual bool bound_by_lease(Instant /*now*/) const { return false; }
  /// Another member misses the leader, and this one would not vote for it.
  virtual void on_pre_vote_withheld(Instant /*now*/, const RequestVote& /*request*/) {}

  AppendEntries notice_of_commit() const;
  void notify_watched(Instant now, Effects& out);

  const RaftOptions options_;
  Random random_;
  Instant election_at_ = never;  // from start() on; only used while may_campaign()
  Followers followers_;          // of a leader, with nextIndex[] and matchIndex[] of figure 2
  HeartbeatRounds rounds_;
  Instant commit_progress_{};  // when commit_ last rose, or all was committed

 private:
  // raft.cc:
  void follow(Instant now, Term term, NodeId leader, Effects& out);
  void adopt_term(Term term);
  void step_down(Instant now, const char* why, Effects& out);
  void persist_hard_state(Effects& out) const;

  // raft_election.cc:
  Duration current_timeout() const;
  bool term_has_committed() const { return log_.term_at(commit_) == term_; }
  void reset_election_timer(Instant now);
  bool may_campaign() const;
  Instant election_due_at() const;
  void give_up_leader(Instant now, Effects& out);
  void ask_for_pre_votes(Instant now, Effects& out);
  void campaign(Instant now, bool transfer, Effects& out);
  void tell_if_stopping(Effects& out) const;
  void request_votes(Instant now, Term term, bool pre, bool transfer, Effects& out);
  void count_vote(Instant now, NodeId voter, Effects& out);
  void become_leader(Instant now, Effects& out);
  void begin_term(Instant now);
  bool hears_leader(Instant now) const;
  bool up_to_date(const RequestVote& request) const;
  void answer_pre_vote(Instant now, NodeId from, const RequestVote& request, Effects& out);

  // raft_append.cc:
  bool has_previous(const AppendEntries& append) const;
  bool take_entries(Index previous, ByteView entries, Effects* out);
  void place_entry(Index index, const EntryView& entry);
  void advance_commit(Index commit);
  void send_appended(Effects& out);
  void refuse(NodeId to, const AppendEntries& append, Effects& out) const;

  // raft_replication.cc:
  void lead(Instant now, Effects& out);
  Instant leader_wake_at() const;
  void replicate(Instant now, Effects& out);
  void persist_proposals(Instant now, Effects& out);
  void send_append(Instant now, Follower& follower, Effects& out);
  bool may_send_entries(Instant now, const Follower& follower) const;
  void send_entries(Instant now, Follower& follower, Effects& out);
  void send_heartbeat(Instant now, Follower& follower, Effects& out);
  void on_matched(Instant now, Follower& follower, Index match, Effects& out);
  void on_refused(Follower& follower, const Appended& refusal, Effects& out);
  void commit_by_counting(Instant now, Effects& out);
  void note_match(NodeId from, Index before, Index match, Effects& out) const;
  void note_commit(Instant now, Duration took, Effects& out) const;

  // raft_membership.cc:
  void propose_configuration(Instant now, Membership next, Effects& out);
  void continue_membership_change(Instant now, Effects& out);
  void tell_those_who_leave(Effects& out) const;
  void update_followers(Instant now);

  // raft_snapshot.cc:
  void send_snapshot(Instant now, Effects& out);
  StateSnapshots::Taken take_chunk(const InstallSnapshot& install);

  // raft_extensions.cc:
  void count_rounds();
  bool ask_to_confirm(const Follower& follower, Effects& out) const;
  bool keep_early(Instant now, const AppendEntries& append);
  bool take_early(Effects& out);
  void report_lost_entries(const Follower& follower, std::uint64_t disk, Effects& out) const;

  bool noting(Level level) const { return level >= options_.note_level; }
  void note(Effects& out, Level level, wire::LogFields fields) const {
    out.notes.push_back({level, std::move(fields).text()});
  }

  const NodeId self_;
  Instant now_{};  // the time of the last call: wake_at() returns it for "at once"

  // Figure 2, persistent state on all servers:
  Term term_;
  NodeId voted_for_;
  RaftLog log_;
  Configurations configurations_;  // those in the log

  // Figure 2, volatile state on all servers:
  Index commit_;
  Index applied_;
  Role role_ = Role::follower;
  NodeId leader_;
  Instant heard_at_{};  // from a leader; or the time of the start

  // For a follower:
  Index matched_;
  std::uint64_t round_seen_ = 0;
  bool owes_answer_ = false;
  bool is_stopping_ = false;
  Instant succeed_at_ = never;  // its turn to ask for votes, after the leader's process has ended

  // For a leader, besides followers_:
  Index term_start_;  // its first entry
  Index commit_heard_;
  Index membership_done_;  // committed configurations up to here are handled
  bool dirty_ = false;     // there may be something to send

  // The machinery:
  Candidacy candidacy_;
  ElectionBackoff backoff_;
  ReorderBuffer early_;
  AppendEncoder encoder_;
  LeaderDisk leader_disk_;
  LeadershipTransfer transfer_;
  SnapshotSender snapshot_sender_;
  SnapshotReceiver snapshot_receiver_;
  KnownDisks disks_;
};

}  // namespace kv::raft
