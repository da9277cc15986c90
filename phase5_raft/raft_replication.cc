// Raft 5.3 and 5.4.2: log replication at the leader, and the rule for committing an entry.
#include <algorithm>

#include "common/core/check.h"
#include "phase5_raft/raft.h"
#include "phase5_raft/roles/admission.h"
#include "phase5_raft/roles/log_events.h"

namespace kv::raft {

/// Figure 2, leaders: if a command is received from a client, append an entry to the local log.
/// Only the leader gets here: a follower's RaftStore::request() forwards the command to it.
Index Raft::propose(Instant now, EntryKind kind, ByteView payload, std::size_t clients) {
  check(leads());
  now_ = now;
  as_leader_->on_proposal(now, clients);  // The next tick() calls replicate().
  log_.append(term_, kind, payload);
  return log_.last();
}

// --- sending AppendEntries -----------------------------------------------------------------------

/// Raft 5.3: the leader issues AppendEntries RPCs in parallel to each of the other servers. The
/// RPCs leave while its own disk is still writing the same entries (Ongaro's thesis, 10.2.1).
void Raft::replicate(Instant now, Effects& out) {
  check(leads());
  // The leader has no entries to send now, and no heartbeat is due.
  if (!as_leader_->round_is_due(now)) {
    return;
  }
  // Figure 2: the log is persistent state.
  const bool has_new_entries = persist_proposals(now, out);
  // Raft 8: the RPCs form a numbered round. A leader without other voters confirms it by itself.
  as_leader_->rounds().begin();
  count_rounds();
  as_leader_->prepare_round(now, has_new_entries);
  for (Follower& each : as_leader_->followers()) {
    replicate_to(now, each, out);
  }
  as_leader_->end_round();
}

/// Writes the leader's new entries to stable storage, and returns whether there were any. The
/// leader acknowledges them to itself when they are durable, just as a follower would.
///
/// Thesis 10.2.1: AppendEntries does not wait for this write, so a commit waits for one sync and
/// not for two in a row. That is safe because an entry is committed by a majority of disks, and the
/// leader counts its own only after the sync.
bool Raft::persist_proposals(Instant now, Effects& out) {
  LeaderDisk& disk = as_leader_->disk();
  if (disk.recorded() >= log_.last()) {
    return false;
  }
  disk.record(now, log_, commit_, out);
  check(disk.recorded() == log_.last());
  const Appended own{.term = term_,
                     .round = as_leader_->rounds().current(),
                     .matched = true,
                     .match = log_.last(),
                     .disk = disks_.own()};
  out.send_after_sync(self_, encode_message(own));
  return true;
}

void Raft::replicate_to(Instant now, Follower& follower, Effects& out) {
  Leader& leader = *as_leader_;
  Progress& progress = follower.progress;  // It holds nextIndex and matchIndex.
  const bool heartbeat_due = now >= leader.followers().heartbeat_at(follower);
  // Raft 7: the leader has discarded the next entry that this follower needs. The follower must
  // wait for send_snapshot().
  if (progress.next() <= log_.base()) {
    progress.await_snapshot(log_.base());
  }
  // Figure 2, leaders: if the last log index >= nextIndex for a follower, send AppendEntries with
  // log entries starting at nextIndex. Each RPC advances nextIndex, so the next one can follow.
  bool sent = false;
  while (log_.last() >= progress.next() && leader.window_is_open(now, follower, heartbeat_due)) {
    const AppendEntries append = append_entries_after(view(), progress.next() - 1);
    out.send_before_sync(follower.id, leader.encode_with_entries(now, append, follower));
    sent = true;
  }
  // Raft 8: the leader exchanges heartbeats with a majority before it answers a read.
  const bool read_waits = leader.read_needs_heartbeat(follower, out);
  // Figure 2, leaders: send empty AppendEntries during idle periods to prevent election timeouts.
  // Raft 5.3: the leader retries indefinitely, at least once in each heartbeat interval.
  if (!sent && (heartbeat_due || read_waits)) {
    out.send_before_sync(follower.id, leader.heartbeat_for(now, follower));
  }
}

/// Fills in the arguments of AppendEntries, except entries[]. Raft 5.3: the leader includes the
/// index and term of the entry just before the new ones, and the highest committed index.
AppendEntries append_entries_after(const ServerView& server, Index previous) {
  return {.term = server.term,
          .previous = previous,                                            // prevLogIndex
          .previous_term = server.log.term_at(previous).value_or(Term{}),  // prevLogTerm
          .commit = server.commit};                                        // leaderCommit
}

// --- the followers' replies ----------------------------------------------------------------------

void Raft::on(Instant now, NodeId from, const Appended& reply, Effects& out) {
  now_ = now;
  if (!admit_reply(view(), from, reply)) {
    return;
  }
  // Raft 5.1: if a leader discovers that its term is out of date, it reverts to follower state.
  if (reply.term > term_) {
    return become_follower(now, reply.term, out);
  }
  // The reply answers an RPC of an earlier term.
  if (reply.term < term_) {
    return;
  }
  // This server has stepped down since it sent the RPC.
  if (!leads()) {
    return;
  }
  if (from == self_) {
    return on_own_entries_stored(now, reply.match, out);
  }
  // Raft 6: the sender has left the configuration.
  Follower* const follower = as_leader_->followers().find(from);
  if (follower == nullptr) {
    return;
  }
  follower->on_reply(now, reply);
  // Raft 8: each reply also answers a round of heartbeats, for which reads may wait.
  if (reply.round > follower->round) {
    follower->round = reply.round;
    count_rounds();
  }
  if (reply.matched) {
    on_matched(now, *follower, reply.match, out);
    // Raft 6: a leader steps down when it commits its own removal.
    if (leads()) {
      as_leader_->on_follower_stored(now, reply.match, out);
    }
  } else if (!as_leader_->report_lost_entries(*follower, reply, out)) {
    on_rejected(*follower, reply);
  }
}

/// The leader's own disk has the entries, so the leader now counts towards their majority.
void Raft::on_own_entries_stored(Instant now, Index match, Effects& out) {
  log_match(view(), self_, as_leader_->disk().durable(), match, out);
  as_leader_->disk().on_durable(now, match);
  commit_by_counting(now, out);
  if (leads()) {
    as_leader_->send_commit_notices(now, out);
  }
}

/// Figure 2, leaders: if successful, update nextIndex and matchIndex for the follower.
void Raft::on_matched(Instant now, Follower& follower, Index match, Effects& out) {
  // A follower can't match entries that the leader does not have.
  if (match > log_.last()) {
    return;
  }
  Progress& progress = follower.progress;
  const Index before = progress.match();
  log_match(view(), follower.id, before, match, out);
  const bool found_match = progress.acknowledge(match, log_.base(), as_leader_->rounds().next());
  check(progress.match() >= before);  // Figure 2: matchIndex increases monotonically.
  check(progress.next() > progress.match());
  // The next tick() sends the entries that the follower still lacks.
  if (found_match || progress.next() <= log_.last()) {
    as_leader_->schedule_round();
  }
  if (match > before) {
    commit_by_counting(now, out);
  }
}

/// Figure 2, leaders: if AppendEntries fails because of log inconsistency, decrement nextIndex and
/// retry.
void Raft::on_rejected(Follower& follower, const Appended& rejection) {
  Progress& progress = follower.progress;
  // The rejection is late or repeated: nextIndex has moved since that RPC.
  if (progress.is_stale(rejection)) {
    return;
  }
  as_leader_->schedule_round();
  // Raft 5.3: with the follower's hint, the leader bypasses all conflicting entries of a term.
  const Index may_match = log_.last_up_to(rejection.hint, rejection.hint_term);
  // Raft 7: if the logs differ among the discarded entries, the follower needs a snapshot.
  const bool discarded = rejection.hint < log_.base() ||
                         (may_match == log_.base() && log_.base_term() > rejection.hint_term);
  // nextIndex follows the last entry that may match. Entries up to matchIndex are known to match.
  const Index next = std::max(may_match, progress.match()) + 1;
  progress.retry_from(discarded ? log_.base() : next, log_.base());
}

// --- committing ----------------------------------------------------------------------------------

/// Figure 2, leaders: if there exists an N such that N > commitIndex, a majority of matchIndex[i]
/// >= N, and log[N].term == currentTerm, set commitIndex = N.
///
/// Figure 8 shows why a majority alone is not enough. These are the logs of five servers, with each
/// entry shown as its term:
///
///           (a)      (b)      (c)        (d)      (e)
///     S1    1 2      1 2      1 2 4      1 3      1 2 4
///     S2    1 2      1 2      1 2        1 3      1 2 4
///     S3    1        1        1 2        1 3      1 2 4
///     S4    1        1        1          1 3      1
///     S5    1        1 3      1 3        1 3      1 3
///
/// (a) S1 leads term 2. It replicates index 2 (term 2) to S2, and crashes.
/// (b) S5 wins term 3 with the votes of S3 and S4. It appends index 2 (term 3), and crashes.
/// (c) S1 restarts, wins term 4, and replicates index 2 (term 2) to S3. A majority now stores that
///     entry. Suppose that S1 commits it, answers the client, and crashes.
/// (d) S5 restarts and wins term 5: its last term, 3, is later than those of S2, S3 and S4. It
///     overwrites index 2 on every server, and the client's write is lost.
/// (e) So in (c), S1 must wait until a majority also stores index 3 (term 4), from its own term.
///     That majority refuses to vote for S5 (Raft 5.4.1), and both entries are safe.
void Raft::commit_by_counting(Instant now, Effects& out) {
  check(leads());
  // N is the highest index that a majority stores. The leader's matchIndex is what its disk has.
  // Raft 6: a leader that is not in the configuration does not count itself.
  const auto match_index = [](const Follower& each) { return each.progress.match(); };
  const Index own_match = as_leader_->disk().durable();
  const Index counted = as_leader_->followers().quorum_value(membership(), own_match, match_index);
  if (counted <= commit_) {
    return;
  }
  // Raft 5.4.2: Raft never commits log entries from previous terms by counting replicas. Once an
  // entry from the current term is committed, all prior entries are committed with it.
  if (log_.term_at(counted) != term_) {
    return;
  }
  check(counted <= log_.last());
  commit_ = counted;
  as_leader_->on_commit(now, out);
  continue_membership_change(now, out);
}

}  // namespace kv::raft
