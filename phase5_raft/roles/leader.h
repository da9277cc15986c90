// The state of a leader, from its election until it steps down.
//
// The paper's rules in raft_replication.cc decide what a follower needs, and what is committed.
// This class keeps their state, and does what the paper leaves open: batching, pipelining and flow
// control (thesis 10.2.2), messages between two heartbeats, and transfers of leadership.
//
// Entries that collect between two calls of Raft::tick() leave together, as one round: one message
// for each follower (or a few, if they are long), and one record.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/core/bytes.h"
#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "common/wire/link_signal.h"
#include "phase5_raft/catch_up/snapshot_sender.h"
#include "phase5_raft/catch_up/state_snapshots.h"
#include "phase5_raft/leader/append_encoder.h"
#include "phase5_raft/leader/followers.h"
#include "phase5_raft/leader/heartbeat_rounds.h"
#include "phase5_raft/leader/leader_disk.h"
#include "phase5_raft/leader/leadership_transfer.h"
#include "phase5_raft/roles/server_view.h"

namespace kv::raft {

/// A Leader uses this state, but the state must outlive a term. For example, a follower whose data
/// is in doubt must still withhold its snapshots when it is elected.
struct CrossTermState {
  StateSnapshots* snapshots = nullptr;  // null: the server never sends a snapshot
  bool withholds_snapshots = false;
  Index sampled{};  // heartbeats carry the checksum of the state after this entry
  std::uint64_t checksum = 0;
  Instant transfer_again_at{};        // the pause after a failed transfer of leadership ends then
  std::uint64_t confirmed_round = 0;  // of the last Leader, when it stepped down
};

class Leader {
 public:
  /// Raft creates the object before it appends the term's first entry, and then adds the followers.
  Leader(Instant now, const ServerView& server, CrossTermState& cross_term, Duration disk_delay);
  Leader(const Leader&) = delete;
  Leader& operator=(const Leader&) = delete;
  /// Closes an open snapshot, and updates the CrossTermState. Raft then destroys the object.
  void end();

  /// Figure 2: nextIndex[] and matchIndex[].
  Followers& followers() { return followers_; }
  const Followers& followers() const { return followers_; }
  /// The leader's own matchIndex.
  LeaderDisk& disk() { return disk_; }
  const LeaderDisk& disk() const { return disk_; }
  /// The heartbeats that a majority has answered (Raft 8).
  HeartbeatRounds& rounds() { return rounds_; }
  const HeartbeatRounds& rounds() const { return rounds_; }
  /// The index of the term's first entry (Raft 8).
  Index term_start() const { return term_start_; }
  /// The index of the last committed configuration that the leader has acted on (Raft 6).
  Index configuration_done() const { return configuration_done_; }
  void set_configuration_done(Index index) { configuration_done_ = index; }

  // Time:

  /// Runs the timers of transfers, and of the Tuning.
  void tick(Instant now, Effects& out);
  /// Returns when the leader has work. It steps down after `quorum_timeout` without a majority.
  Instant wake_at(Instant now, Duration quorum_timeout) const;
  /// The transport reports on the link to another member.
  void on_link_signal(Instant now, NodeId from, const wire::LinkSignal& signal, Effects& out);

  // Sending a round:

  /// The leader is about to append an entry, for which `clients` clients wait.
  void on_proposal(Instant now, std::size_t clients);
  /// A follower lacks entries, so a round becomes due.
  void schedule_round() { round_pending_ = true; }
  /// New entries may wait briefly for more. A read or a heartbeat does not wait.
  bool round_is_due(Instant now) const;
  /// Raft calls this after rounds().begin(), and before it sends the round's messages.
  void prepare_round(Instant now, bool has_new_entries);
  /// Returns whether one more message with entries may go to this follower.
  bool window_is_open(Instant now, const Follower& follower, bool heartbeat_due) const;
  /// Encodes `head` with the entries that follow it, and counts the message as in flight.
  const Bytes& encode_with_entries(Instant now, const AppendEntries& head, Follower& follower);
  /// Returns whether a read waits for a heartbeat to this follower. It may send Confirm instead.
  bool read_needs_heartbeat(const Follower& follower, Effects& out) const;
  /// Encodes an empty AppendEntries, which asks whether the follower's log matches up to nextIndex.
  Bytes heartbeat_for(Instant now, Follower& follower);
  void end_round();

  // Replies and commits:

  /// A follower's disk has the log up to `match`. Its watchers, or a transfer, may wait for that.
  void on_follower_stored(Instant now, Index match, Effects& out);
  /// If the follower has acknowledged more entries than it has now, its disk is an old copy. Then
  /// the leader tells it so, and returns true.
  bool report_lost_entries(const Follower& follower, const Appended& rejection, Effects& out) const;
  /// The commit index has risen.
  void on_commit(Instant now, Effects& out);
  /// Returns when the commit index last rose, or when the oldest uncommitted entry was appended.
  Instant commit_progress_at() const { return commit_progress_at_; }
  /// A commit notice is an empty AppendEntries that belongs to no round, and needs no reply.
  AppendEntries commit_notice() const { return append_entries_after(server_, server_.commit); }
  /// Sends the commit index at once to the followers whose clients watch keys.
  void send_commit_notices(Instant now, Effects& out);
  /// Tells the followers outside the new configuration that it is committed.
  void notify_removed_members(Effects& out) const;
  /// See Raft::entries_behind().
  std::optional<std::uint64_t> entries_behind(NodeId node, Instant now) const;

  // Snapshots:

  SnapshotSender& snapshot_sender() { return snapshot_sender_; }
  const SnapshotSender& snapshot_sender() const { return snapshot_sender_; }
  /// Returns a follower that needs a snapshot and has answered recently, or null.
  const Follower* follower_awaiting_snapshot(Instant now) const;
  /// Sends more chunks. When the follower has installed the snapshot, returns its matchIndex.
  std::optional<Index> on_installed(Instant now, Follower& follower, const Installed& reply,
                                    Effects& out);
  /// The log has dropped the entries up to `through`. It could have dropped those up to `limit`.
  void on_log_trimmed(Index through, Index limit);

  // Transfers of leadership; see Raft::transfer() and Raft::resign():

  Result<> transfer(Instant now, NodeId to, Effects& out);
  bool resign(Instant now, Instant until);
  void on_follower_stopping(Instant now, NodeId from, Effects& out);
  bool is_transferring() const { return transfer_.running(); }

 private:
  bool has_entries_to_send(Instant now) const;
  void advance_transfer(Instant now, Effects& out);
  void give_way_if_snapshot_withheld(Instant now, Effects& out);

  const ServerView server_;
  CrossTermState& cross_term_;
  const Index term_start_;
  Followers followers_;
  LeaderDisk disk_;
  HeartbeatRounds rounds_;
  bool round_pending_ = false;
  AppendEncoder encoder_;
  Instant commit_progress_at_;
  Index configuration_done_;
  SnapshotSender snapshot_sender_;
  Instant gives_way_at_ = never;  // see give_way_if_snapshot_withheld()
  LeadershipTransfer transfer_;
};

}  // namespace kv::raft
