// Raft for entries of any content: all members get the same log in the same order, although
// messages are lost, members crash, and the network splits.
//
// Like a Replica, this class does no I/O. Its owner gives it messages and the time, carries out the
// Effects, and applies the entries up to commit(). Messages that collect between two calls of
// tick() leave with the second. The paper's rules are in these files:
//
//   raft.cc              5.1          terms and roles
//   raft_election.cc     5.2, 5.4.1   RequestVote
//   raft_append.cc       5.3          AppendEntries at the follower
//   raft_replication.cc  5.3, 5.4.2   AppendEntries at the leader; the rule for a commit
//   raft_membership.cc   6            joint consensus
//   raft_snapshot.cc     7            InstallSnapshot
//   raft_reads.cc        8            read-only operations
//
// raft_extensions.cc has the methods that the paper lacks. The classes in roles/ own the state of
// a leader, of a follower and of the election timer. In both halves of the class, public and
// private, the paper comes first.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "common/core/ids.h"
#include "common/core/level.h"
#include "common/core/random.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/wire/link_signal.h"
#include "common/wire/logfmt.h"
#include "phase5_raft/catch_up/state_snapshots.h"
#include "phase5_raft/leader/candidacy.h"
#include "phase5_raft/members/configurations.h"
#include "phase5_raft/members/known_disks.h"
#include "phase5_raft/membership.h"
#include "phase5_raft/messages.h"
#include "phase5_raft/raft_log.h"
#include "phase5_raft/raft_options.h"
#include "phase5_raft/roles/election_timer.h"
#include "phase5_raft/roles/follower_state.h"
#include "phase5_raft/roles/leader.h"
#include "phase5_raft/roles/server_view.h"

namespace kv::raft {

/// The roles of figure 4. A pre-candidate is a follower that asks whether it could win an election.
enum class Role : std::uint8_t { follower, pre_candidate, candidate, leader };
std::string_view name_of(Role role);

class Raft {
 public:
  /// `membership` applies until the log has a configuration. Without voters, this replica joins an
  /// existing cluster. If `state` is null, the owner must never call trim_log().
  Raft(NodeId self, Membership membership, const RaftOptions& options, StateSnapshots* state);
  Raft(const Raft&) = delete;
  Raft& operator=(const Raft&) = delete;
  virtual ~Raft() = default;

  // Elections and replication (Raft 5):

  /// Starts the election timer. After a restart, first restore the snapshot, then recover the
  /// records.
  void start(Instant now, Effects& out);
  void on(Instant now, NodeId from, const RequestVote& request, Effects& out);
  void on(Instant now, NodeId from, const Vote& vote, Effects& out);
  void on(Instant now, NodeId from, const AppendEntries& append, Effects& out);
  void on(Instant now, NodeId from, const Appended& reply, Effects& out);
  /// The owner calls tick() when wake_at() has come.
  void tick(Instant now, Effects& out);
  Instant wake_at() const;
  /// Appends an entry to the log, for which `clients` clients wait. Only a leader may call it.
  Index propose(Instant now, EntryKind kind, ByteView payload, std::size_t clients = 1);
  /// Returns the next committed entry, or nothing. The entry counts as applied from now on.
  std::optional<EntryView> next_to_apply();
  /// An owner that reads log() itself has applied all entries up to `index`.
  void applied(Index index) { applied_ = std::max(applied_, index); }

  NodeId self() const { return self_; }
  Role role() const { return role_; }
  bool leads() const { return role_ == Role::leader; }
  Term term() const { return term_; }
  NodeId voted_for() const { return voted_for_; }
  /// Returns the leader of this term, or 0 if it is not known.
  NodeId leader() const { return leader_; }
  const RaftLog& log() const { return log_; }
  Index commit() const { return commit_; }
  /// A follower's log equals the leader's up to this index.
  Index matched() const { return last_new_entry_; }
  void check_invariants() const;

  // Membership changes (Raft 6):

  /// Changes the configuration to `next`, by way of a joint one. It fails, for example, if this
  /// server does not lead, or if the last change is still running.
  Result<> change_membership(Instant now, const Membership& next, Effects& out);
  const Membership& membership() const { return configurations_.latest(); }
  /// Returns the last committed configuration and its index.
  const std::pair<Index, Membership>& committed_membership() const {
    return configurations_.at(commit_);
  }
  /// Returns whether the last configuration is committed and not joint.
  bool settled() const;

  // Snapshots (Raft 7), and recovery from stable storage:

  /// A snapshot holds this, the applied state, and the entries after `applied`.
  struct Saved {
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
  /// The owner must not call it while receiving_snapshot().
  Saved saved() const;
  void restore(const Saved& saved);
  void restore_entries(ByteView entries);
  void recover(const HardState& record);
  void recover(const EntriesRecord& record);
  void recover(const InstallSnapshot& record) { take_chunk(record); }
  void on(Instant now, NodeId from, const InstallSnapshot& install, Effects& out);
  void on(Instant now, NodeId from, const Installed& reply, Effects& out);
  /// Drops applied entries from memory until about `bytes_kept` are left. While a follower receives
  /// a snapshot, the entries after it are kept too, if all together have at most
  /// `bytes_for_catch_up`. Beyond that, the follower will need another snapshot.
  void trim_log(std::size_t bytes_kept, std::size_t bytes_for_catch_up);

  // Reads (Raft 8):

  /// A leader may serve reads after it has committed an entry of its own term.
  bool knows_commit() const { return leads() && commit_ >= as_leader_->term_start(); }
  /// With the next tick(), the leader asks all members to confirm that it leads. When
  /// confirmed_round() reaches the returned number, it did lead at the time of this call.
  std::uint64_t confirm(Instant now);
  std::uint64_t confirmed_round() const {
    return leads() ? as_leader_->rounds().confirmed() : cross_term_.confirmed_round;
  }

  // --- beyond the paper --------------------------------------------------------------------------

  // Requests at followers, and commit notices:

  /// The leader sends Confirm instead of a heartbeat to a follower whose disk is busy. The follower
  /// answers from memory.
  void on(Instant now, NodeId from, const Confirm& confirm, Effects& out);
  void on(Instant now, NodeId from, const Confirmed& confirmed, Effects& out);
  /// The leader said in this term that everything up to `commit` is committed.
  void learn_commit(Term term, Index commit);
  /// A client of `follower` waits for the last entry. So the leader sends it at once, however many
  /// messages that follower's disk has yet to acknowledge. The limit of bytes still holds.
  void expedite_last_entry(NodeId follower);
  /// With the next tick(), the leader sends a message to `to`, as if a heartbeat were due.
  void schedule_heartbeat(Instant now, NodeId to);

  // Transfers of leadership:

  /// Transfers leadership to `to`, a voter that was heard within an election timeout; or, if `to`
  /// is 0, to the most advanced of those. It gives up after an election timeout. Meanwhile the
  /// leader accepts no new entries. So after a failure it waits as long before the next transfer
  /// without a named node, and then prefers another node.
  Result<> transfer(Instant now, NodeId to, Effects& out);
  void on(Instant now, NodeId from, const TimeoutNow& timeout, Effects& out);
  /// Prepares this member to stop: it refuses transfers from now on. A leader hands over to the
  /// first voter that stays and has the whole log, and gives up at `until`. Returns false if too
  /// few voters stay. The owner calls it after each step.
  bool resign(Instant now, Instant until, Effects& out);
  void on(Instant now, NodeId from, const Stopping& stopping, Effects& out);
  bool may_propose() const { return leads() && !as_leader_->is_transferring(); }

  // Links, metrics and checksums:

  /// Heartbeats and their answers queue behind a long message, so its bytes count in their place.
  /// A follower gives up its leader at once if the leader's port refuses connections.
  void on(Instant now, NodeId from, const wire::LinkSignal& signal, Effects& out);
  /// Returns when the leader of this term was last heard; before that, the time of the start.
  Instant heard_at() const { return election_timer_.heard_at(); }
  /// Returns the highest index that a leader has called committed. Only metrics use it.
  Index commit_heard() const { return as_follower_.commit_heard(); }
  /// Sets the checksum that heartbeats carry, so that followers can detect a different state.
  void sample(Index index, std::uint64_t checksum) {
    cross_term_.sampled = index;
    cross_term_.checksum = checksum;
  }

  // Members and their disks:

  /// Returns all nodes in the committed configuration and in later ones, sorted.
  std::vector<NodeId> reachable() const { return configurations_.members_since(commit_); }
  /// Returns the disk and addresses of `node` from the latest configuration that has it, or null.
  const MemberFacts* facts_of(NodeId node) const { return configurations_.facts_of(node); }
  /// The mark changes whenever a configuration is added, removed or committed.
  struct ConfigurationMark {
    Index last;
    Term term;
    Index committed;

    bool operator==(const ConfigurationMark&) const = default;
  };
  ConfigurationMark configuration_mark() const;
  /// Tells a leader how many entries `node` lacks. Returns nothing if `node` does not follow yet.
  std::optional<std::uint64_t> entries_behind(NodeId node, Instant now) const;
  /// Tells a leader whether it heard a quorum of `next` after `since`, within an election timeout.
  bool hears_quorum_of(const Membership& next, Instant since, Instant now) const;
  /// Sets the disk on which this replica runs (see DiskIdentity). The default is disk 0, which may
  /// vote. A disk that may not vote still receives entries, but its acknowledgements don't count.
  void set_disk_identity(Instant now, std::uint64_t disk, bool may_vote, Effects& out);
  /// Supplies facts that the member list may lack, and returns whether any are new. When this
  /// replica leads, it completes the list with its first entry of the term.
  bool set_member_disks(std::uint64_t cluster, std::vector<MemberFacts> disks) {
    return disks_.set_members(cluster, std::move(disks));
  }
  /// Supplies DiskIdentity::founding_level() for the members of membership().
  void set_founding_level(FeatureLevel level) { disks_.set_founding_level(level); }
  /// Returns the member list with all facts that this replica knows.
  Membership completed_membership() const { return disks_.complete(membership()); }
  /// A leader has shown that this disk lost entries that it had acknowledged. So it is an old copy.
  bool lost_entries() const { return disks_.lost_entries(); }
  /// A leader has contradicted a committed entry, or a term has had two leaders. So another disk
  /// has forgotten its promises. This member takes no more entries, and its owner must halt.
  bool is_contradicted() const { return as_follower_.is_contradicted(); }

  // Snapshots on their way:

  bool sending_snapshot() const { return leads() && as_leader_->snapshot_sender().sending(); }
  /// While the owner's state is in doubt, no follower gets it.
  void withhold_snapshots(bool withholds);
  /// A snapshot that entries have overtaken does not count: it will never be installed.
  bool receiving_snapshot(Instant now) const;
  /// The owner's local snapshot waits for the one that is being received. No other may be received
  /// before it.
  void defer_incoming_snapshots() { as_follower_.snapshot_receiver().defer_new(true); }
  /// A local snapshot may begin. An incoming one without progress must not continue after it,
  /// because the records of its chunks will be deleted.
  void drop_incoming_snapshot();

  // Tuning; see roles/tuning.h:

  /// A Tuning gets only these parts. It can't change the term, the vote or the log.
  struct TunableParts {
    const RaftOptions& options;
    Random& random;
    ElectionTimer& timer;
    std::optional<Leader>& as_leader;
  };
  /// Raft calls `tuning` from now on. The constructor of Tuning calls this.
  TunableParts attach(Tuning& tuning);

 private:
  const NodeId self_;
  const RaftOptions options_;
  Random random_;

  // Figure 2, persistent state on all servers:
  Term term_;                      // currentTerm
  NodeId voted_for_;               // votedFor; 0 is null
  RaftLog log_;                    // log[]
  Configurations configurations_;  // the configurations in the log (Raft 6)

  // Figure 2, volatile state on all servers:
  Index commit_;   // commitIndex
  Index applied_;  // lastApplied
  Role role_ = Role::follower;
  NodeId leader_;
  ElectionTimer election_timer_;

  // Volatile state on candidates and followers:
  Candidacy candidacy_;   // the votes received
  Index last_new_entry_;  // its index, over all RPCs of this term's leader
  FollowerState as_follower_;

  // Figure 2, volatile state on leaders: nextIndex[] and matchIndex[]. Only a leader has it.
  std::optional<Leader> as_leader_;

  // raft.cc:
  void tick_as_leader(Instant now, Effects& out);
  void adopt_term(Term term);
  void persist_hard_state(Effects& out) const;
  void become_follower(Instant now, Term term, Effects& out);
  void follow(Instant now, Term term, NodeId leader, Effects& out);
  void step_down(Instant now, const char* why, Effects& out);

  // raft_election.cc:
  void reset_election_timer(Instant now);
  void ask_for_pre_votes(Instant now, Effects& out);
  void count_pre_vote(Instant now, NodeId from, const Vote& vote, Effects& out);
  void campaign(Instant now, bool transfer, Effects& out);
  bool has_majority_of_votes() const;
  void become_leader(Instant now, Effects& out);
  void answer_pre_vote(Instant now, NodeId from, const RequestVote& request, Effects& out);
  bool has_current_leader(Instant now) const;
  bool may_vote_for(NodeId candidate, const RequestVote& request) const;
  bool up_to_date(const RequestVote& request) const;

  // raft_append.cc:
  bool has_previous(const AppendEntries& append) const;
  void store_entries(Index previous, ByteView entries, Effects& out);
  bool store_early_entries(Effects& out);
  void delete_entries_after(Index index);
  void append_to_log(ByteView entries);
  void advance_commit(Index commit);
  void send_pending_reply(Effects& out);
  void reply_success(Effects& out) const;
  void reply_false(NodeId to, const AppendEntries& append, Effects& out) const;

  // raft_replication.cc:
  void replicate(Instant now, Effects& out);
  bool persist_proposals(Instant now, Effects& out);
  void replicate_to(Instant now, Follower& follower, Effects& out);
  void on_own_entries_stored(Instant now, Index match, Effects& out);
  void on_matched(Instant now, Follower& follower, Index match, Effects& out);
  void on_rejected(Follower& follower, const Appended& rejection);
  void commit_by_counting(Instant now, Effects& out);

  // raft_membership.cc:
  void propose_configuration(Instant now, Membership next, Effects& out);
  void continue_membership_change(Instant now, Effects& out);
  void update_followers(Instant now);

  // raft_snapshot.cc:
  void send_due_snapshot(Instant now, Effects& out);
  void send_snapshot(Instant now, NodeId to, Effects& out);
  bool store_chunk(const InstallSnapshot& install, Effects& out);
  StateSnapshots::Taken take_chunk(const InstallSnapshot& install);

  // raft_reads.cc:
  void begin_term(Instant now);
  void count_rounds();

  // --- beyond the paper --------------------------------------------------------------------------

  // raft_extensions.cc:
  ServerView view() const;
  void adjust_own_election(Instant now, NodeId from, const RequestVote& request, bool granted);
  bool admit_entries(Instant now, const AppendEntries& append, Effects& out);

  Instant now_{};  // the time of the last call; wake_at() returns it for "at once"
  CrossTermState cross_term_;
  KnownDisks disks_;
  Tuning* tuning_ = nullptr;
};

}  // namespace kv::raft
