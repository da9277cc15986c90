// The state that a follower needs beyond figure 2: the reply that it owes to its leader, messages
// that came too early, and the snapshot that it is receiving. The class also checks that the leader
// contradicts no committed entry.
//
// Every server starts as a follower and returns to that role, so the object lives as long as Raft.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/core/ids.h"
#include "common/kv/replica.h"
#include "phase5_raft/catch_up/reorder_buffer.h"
#include "phase5_raft/catch_up/snapshot_receiver.h"
#include "phase5_raft/catch_up/state_snapshots.h"
#include "phase5_raft/roles/server_view.h"

namespace kv::raft {

class FollowerState {
 public:
  FollowerState(const ServerView& server, StateSnapshots* snapshots)
      : server_(server), early_(server.options), snapshot_receiver_(server.options, snapshots) {}

  /// Forgets the messages of the old term's leader.
  void on_term_end();

  // One reply answers all AppendEntries since the last tick:

  /// The follower has accepted an AppendEntries of this round. Round 0 asks for no reply.
  void owe_reply(std::uint64_t round);
  bool owes_reply() const { return owes_reply_; }
  /// The reply has left, or the follower has given up its leader.
  void clear_owed_reply() { owes_reply_ = false; }
  /// Returns the highest round that the follower has accepted in this term.
  std::uint64_t round() const { return round_; }

  ReorderBuffer& early_messages() { return early_; }
  SnapshotReceiver& snapshot_receiver() { return snapshot_receiver_; }
  const SnapshotReceiver& snapshot_receiver() const { return snapshot_receiver_; }

  /// See Raft::commit_heard().
  Index commit_heard() const { return commit_heard_; }
  void on_commit_heard(Index commit) { commit_heard_ = std::max(commit_heard_, commit); }

  // Contradictions; see Raft::is_contradicted():

  /// Checks the leader's entry against the committed ones. Returns false if this entry or an
  /// earlier message was a contradiction.
  bool admit_leaders_entry(Index index, Term term, Effects& out);
  /// Checks the previous entry in the same way, and the new ones up to the first uncommitted one.
  bool admit_leaders_entries(const AppendEntries& append, Effects& out);
  void on_contradiction(NodeId leader, Effects& out);
  bool is_contradicted() const { return is_contradicted_; }

  // A server that is about to stop must not become the leader; see Raft::resign():

  void begin_stopping() { is_stopping_ = true; }
  bool is_stopping() const { return is_stopping_; }
  /// Sends Stopping to the leader if this server is about to stop. A leader must not call it.
  void notify_leader_if_stopping(Effects& out) const;

 private:
  const ServerView server_;

  // These belong to one term:
  std::uint64_t round_ = 0;
  bool owes_reply_ = false;
  ReorderBuffer early_;

  SnapshotReceiver snapshot_receiver_;
  Index commit_heard_;
  bool is_contradicted_ = false;
  bool is_stopping_ = false;
};

}  // namespace kv::raft
