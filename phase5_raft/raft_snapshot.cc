// Raft 7: log compaction, and the InstallSnapshot RPC of figure 13.
//
// Each server takes snapshots of its applied state independently, and discards the entries that
// they cover. It does so when its log has grown by a fixed size. A follower whose next entry the
// leader has discarded gets a snapshot instead.
#include <algorithm>
#include <optional>

#include "common/core/check.h"
#include "common/replica/members/fresh_id.h"
#include "common/wire/log_events.h"
#include "phase5_raft/raft.h"
#include "phase5_raft/roles/admission.h"
#include "phase5_raft/roles/log_events.h"

namespace kv::raft {

/// Raft 7: besides the state, a snapshot holds the last included index and term, for the
/// consistency check of the next entry. It also holds the latest configuration as of that index.
Raft::Saved Raft::saved() const {
  const std::optional<Term> term = log_.term_at(applied_);
  check(term.has_value());
  return {.hard = {.term = term_, .voted_for = voted_for_},
          .applied = applied_,
          .applied_term = *term,
          .membership = configurations_.at(applied_).second};
}

/// A restarted server begins at its snapshot. All entries in it are committed and applied.
void Raft::restore(const Saved& saved) {
  recover(saved.hard);
  log_.reset(saved.applied, saved.applied_term);
  commit_ = applied_ = saved.applied;
  configurations_.reset(saved.applied, saved.membership);
}

// --- the leader ----------------------------------------------------------------------------------

/// An open snapshot costs memory. So the leader sends one at a time, and only to a follower that it
/// has heard recently. The other followers continue to get entries.
void Raft::send_due_snapshot(Instant now, Effects& out) {
  SnapshotSender& sender = as_leader_->snapshot_sender();
  if (sender.sending()) {
    return sender.tick(now, as_leader_->followers(), as_leader_->rounds().next(), out);
  }
  const Follower* const behind = as_leader_->follower_awaiting_snapshot(now);
  if (behind != nullptr && sender.can_begin()) {
    send_snapshot(now, behind->id, out);
  }
}

/// Raft 7: the leader uses InstallSnapshot to send snapshots to followers that are too far behind.
/// The sender splits the state into chunks, and sends them in order.
void Raft::send_snapshot(Instant now, NodeId to, Effects& out) {
  check(leads());
  const InstallSnapshot head{.term = term_,
                             .snapshot = fresh_id(random_, now),
                             .last_index = applied_,
                             .last_term = *log_.term_at(applied_),
                             .membership = configurations_.at(applied_).second};
  as_leader_->snapshot_sender().begin(now, to, head, as_leader_->rounds().next(), out);
}

void Raft::on(Instant now, NodeId from, const Installed& reply, Effects& out) {
  now_ = now;
  // Raft 5.1: if a leader discovers that its term is out of date, it reverts to follower state.
  if (reply.term > term_) {
    return become_follower(now, reply.term, out);
  }
  // The reply answers an RPC of an earlier term, or this server has stepped down since.
  if (reply.term < term_ || !leads()) {
    return;
  }
  Follower* const follower = as_leader_->followers().find(from);
  if (follower == nullptr || !admit_reply(view(), from, reply)) {
    return;
  }
  // After the last chunk, the follower's matchIndex is the last included index.
  if (const std::optional<Index> match = as_leader_->on_installed(now, *follower, reply, out)) {
    on_matched(now, *follower, *match, out);
  }
}

// --- the follower --------------------------------------------------------------------------------

void Raft::on(Instant now, NodeId from, const InstallSnapshot& install, Effects& out) {
  SnapshotReceiver& receiver = as_follower_.snapshot_receiver();
  // This server has no StateSnapshots. No leader of its cluster sends a snapshot.
  if (!receiver.can_receive()) {
    return;
  }
  now_ = now;
  // Figure 13, 1: reply immediately if term < currentTerm.
  if (install.term < term_) {
    const Installed reply{.term = term_, .snapshot = install.snapshot};
    return out.send_after_sync(from, disks_.encode_reply(reply));
  }
  // Raft 7: each chunk is a sign of life, so the follower resets its election timer.
  follow(now, install.term, from, out);
  as_follower_.on_commit_heard(install.last_index);
  if (!as_follower_.admit_leaders_entry(install.last_index, install.last_term, out)) {
    return;
  }
  Installed reply{.term = term_, .snapshot = install.snapshot};
  if (install.last_index <= commit_) {
    // Raft 7: a retransmitted snapshot describes a prefix of the log, and brings nothing new.
    receiver.drop();
    reply.done = true;
  } else if (receiver.admit(install)) {
    reply.done = store_chunk(install, out);
  }
  // The reply names the offset of the chunk that the follower needs next.
  reply.next = receiver.acknowledge(now, from, install.snapshot);
  out.send_after_sync(from, disks_.encode_reply(reply));
}

/// Takes and persists the chunk, unless it is damaged. Returns whether it completed the snapshot.
bool Raft::store_chunk(const InstallSnapshot& install, Effects& out) {
  check(!leads() && install.last_index > commit_);
  const StateSnapshots::Taken taken = take_chunk(install);
  if (taken == StateSnapshots::Taken::damaged) {
    log_bad_message(view(), wire::Event::image_damaged, out);
    return false;
  }
  out.records.push_back(encode_record(install));
  return taken == StateSnapshots::Taken::complete;
}

StateSnapshots::Taken Raft::take_chunk(const InstallSnapshot& install) {
  SnapshotReceiver& receiver = as_follower_.snapshot_receiver();
  // Figure 13, 2 and 3: create a new snapshot if this is the first chunk, and write the data to it.
  const StateSnapshots::Taken taken = receiver.take(now_, install);
  // Figure 13, 4: reply and wait for more chunks if this is not the last.
  if (taken != StateSnapshots::Taken::complete) {
    return taken;
  }
  // Figure 13, 5: save the snapshot, and discard any older one. store_chunk() saves each chunk. The
  // older snapshot is deleted later, when this server writes its own next one.

  if (log_.term_at(install.last_index) == install.last_term) {
    // Figure 13, 6: if an existing entry has the same index and term as the snapshot's last
    // included entry, retain the entries that follow it.
    log_.drop_through(install.last_index);
  } else {
    // Figure 13, 7: discard the entire log.
    log_.reset(install.last_index, install.last_term);
    configurations_.reset(install.last_index, install.membership);
  }
  check(log_.base() == install.last_index);  // The log continues where the snapshot ends.
  // Figure 13, 8: reset the state machine using the snapshot's contents. Unlike figure 13, we also
  // do so after step 6, because that step has discarded entries that were not applied yet.
  commit_ = std::max(commit_, install.last_index);
  applied_ = install.last_index;
  last_new_entry_ = std::max(last_new_entry_, install.last_index);
  receiver.install(install.last_index);
  return taken;
}

}  // namespace kv::raft
