// The leader's half of log replication, and what is committed: Raft 5.3 and 5.4.2.
#include <algorithm>

#include "common/core/check.h"
#include "common/core/slow_wait.h"
#include "phase5_raft/raft.h"

namespace kv::raft {

/// Figure 2, leaders: if a command is received from a client, append an entry to the local log.
Index Raft::propose(Instant now, EntryKind kind, ByteView payload, std::size_t clients) {
  check(leads());
  now_ = now;
  if (commit_ == log_.last()) {
    commit_progress_ = now;
  }
  log_.append(term_, kind, payload);
  leader_disk_.on_proposal(clients);
  dirty_ = true;
  return log_.last();
}

// --- time ----------------------------------------------------------------------------------------

void Raft::lead(Instant now, Effects& out) {
  if (now >= leader_disk_.hangs_at()) {
    return step_down(now, "own_disk_hangs", out);
  }
  // Thesis 6.2: a leader steps down if an election timeout elapses without a successful round of
  // heartbeats to a majority of its cluster.
  if (now - followers_.quorum_heard(membership(), now) >= current_timeout()) {
    return step_down(now, "no_majority", out);
  }
  dirty_ = dirty_ || now >= send_again_at(now);
  transfer_.advance(now, term_, log_.last(), followers_, out);
  send_snapshot(now, out);
}

Instant Raft::leader_wake_at() const {
  if (rounds_.wanted() || (dirty_ && !leader_disk_.gathers(now_, log_.last()))) {
    return now_;
  }
  Instant at = std::min({followers_.quorum_heard(membership(), now_) + current_timeout(),
                         send_again_at(now_), leader_disk_.hangs_at(), transfer_.deadline()});
  if (dirty_) {
    at = std::min(at, leader_disk_.record_at(now_));
  }
  for (const Follower& each : followers_) {
    at = std::min(at, followers_.heartbeat_at(each));
  }
  return at;
}

// --- what leaves ---------------------------------------------------------------------------------

/// One message for each follower (or a few, if there is much), and one record for all new entries.
void Raft::replicate(Instant now, Effects& out) {
  const auto heartbeat_due = [&](const Follower& each) {
    return now >= followers_.heartbeat_at(each);
  };
  const bool must_send = rounds_.wanted() || std::ranges::any_of(followers_, heartbeat_due);
  if (!must_send && leader_disk_.gathers(now, log_.last())) {
    return;
  }
  const bool fresh = leader_disk_.recorded() < log_.last();
  if (fresh) {
    persist_proposals(now, out);
  }
  if (!must_send && !dirty_) {
    return;
  }
  rounds_.begin();
  count_rounds();  // a leader without other voters is a quorum
  encoder_.begin_round(term_, commit_, rounds_.current());
  choose_followers(now, fresh);
  for (Follower& each : followers_) {
    send_append(now, each, out);
  }
  rounds_.end();
  dirty_ = false;
}

/// Thesis 10.2.1: the leader writes to its disk in parallel with replicating. Only a message to
/// itself waits for the record. It comes back like a follower's acknowledgement.
void Raft::persist_proposals(Instant now, Effects& out) {
  leader_disk_.record(now, log_, commit_, out);
  out.sends.push_back({self_, encode_message(Appended{.term = term_,
                                                      .round = rounds_.current(),
                                                      .matched = true,
                                                      .match = leader_disk_.recorded(),
                                                      .hint = {},
                                                      .hint_term = {},
                                                      .disk = disks_.own()})});
}

void Raft::send_append(Instant now, Follower& follower, Effects& out) {
  Progress& progress = follower.progress;
  const bool heartbeat_due = now >= followers_.heartbeat_at(follower);
  if (heartbeat_due) {
    progress.expire_probe(follower.round);
  }
  // Raft 7: if the leader has discarded the next entry that a follower needs, it sends a snapshot.
  if (progress.state() != Progress::State::snapshot && progress.next() <= log_.base()) {
    progress.go_back(progress.match() + 1, log_.base());
  }
  // Figure 2, leaders: if the last log index >= nextIndex for a follower, send AppendEntries with
  // log entries starting at nextIndex.
  bool sent = false;
  while (log_.last() >= progress.next() && (heartbeat_due || !follower.waits) &&
         may_send_entries(now, follower)) {
    send_entries(now, follower, out);
    sent = true;
  }
  // Thesis 6.4: a read needs an answer from this round.
  const bool read_asks = rounds_.wanted() && !ask_to_confirm(follower, out);
  // Figure 2, leaders: send empty AppendEntries during idle periods to prevent election timeouts.
  if (!sent && (heartbeat_due || read_asks)) {
    send_heartbeat(now, follower, out);
  }
}

bool Raft::may_send_entries(Instant now, const Follower& follower) const {
  const Progress& progress = follower.progress;
  // A follower that does not answer is probed with heartbeats only. Entries would just fill its
  // connection.
  return progress.next() > log_.base() && progress.has_room(options_) &&
         (progress.state() != Progress::State::probe || followers_.heard_lately(follower, now));
}

void Raft::send_entries(Instant now, Follower& follower, Effects& out) {
  using Content = AppendEncoder::Content;
  const AppendEncoder::Encoded& append =
      encoder_.encode(log_, follower.progress.next() - 1,
                      follower.quiet ? Content::quiet_entries : Content::entries);
  out.sends.push_back({follower.id, append.bytes, false});
  follower.sent = now;
  follower.unanswered += follower.quiet ? 0 : 1;
  follower.progress.sent(append.last, append.bytes.size(), rounds_.next());
}

/// Tells the follower who leads, and asks whether its log matches ours as far as we think.
void Raft::send_heartbeat(Instant now, Follower& follower, Effects& out) {
  const Progress& progress = follower.progress;
  follower.sent = now;
  if (follower.quiet && progress.match() == log_.last()) {
    out.sends.push_back({follower.id, encode_message(notice_of_commit()), false});
    return;
  }
  ++follower.unanswered;
  const Index previous =
      progress.state() == Progress::State::snapshot ? Index{} : progress.next() - 1;
  const AppendEncoder::Encoded& heartbeat =
      encoder_.encode(log_, previous, AppendEncoder::Content::heartbeat);
  out.sends.push_back({follower.id, heartbeat.bytes, false});
}

/// Belongs to no round and needs no answer. For followers whose log matches ours up to there.
AppendEntries Raft::notice_of_commit() const {
  return {.term = term_,
          .previous = commit_,
          .previous_term = log_.term_at(commit_).value_or(Term{}),
          .commit = commit_};
}

// --- what comes back -----------------------------------------------------------------------------

void Raft::on(Instant now, NodeId from, const Appended& appended, Effects& out) {
  now_ = now;
  if (from != self_ && !membership().accepts_disk(from, appended.disk)) {
    return;
  }
  if (appended.term > term_) {
    return follow(now, appended.term, {}, out);  // Raft 5.1
  }
  if (!leads() || appended.term < term_) {
    return;
  }
  if (from == self_) {
    note_match(self_, leader_disk_.durable(), appended.match, out);
    leader_disk_.on_durable(now, appended.match);
    commit_by_counting(now, out);
    return notify_watched(now, out);
  }
  Follower* const follower = followers_.find(from);
  if (follower == nullptr) {
    return;
  }
  follower->heard = now;
  follower->unanswered = 0;
  follower->silent = appended.silent;
  if (appended.round > follower->round) {
    follower->round = appended.round;
    count_rounds();
  }
  if (appended.matched) {
    on_matched(now, *follower, appended.match, out);
    notify_watched(now, out);
    transfer_.advance(now, term_, log_.last(), followers_, out);
  } else {
    on_refused(*follower, appended, out);
  }
}

/// Figure 2, leaders: if successful, update nextIndex and matchIndex for the follower.
void Raft::on_matched(Instant now, Follower& follower, Index match, Effects& out) {
  if (match > log_.last()) {
    return;  // impossible: no follower has more than we do
  }
  Progress& progress = follower.progress;
  const Index match_before = progress.match();
  const Progress::State state_before = progress.state();
  note_match(follower.id, match_before, match, out);
  progress.acknowledge(match, log_.base(), rounds_.next());
  dirty_ = dirty_ || progress.state() != state_before || progress.next() <= log_.last();
  if (match > match_before) {
    commit_by_counting(now, out);
  }
}

/// Raft 5.3: after a rejection, the leader decrements nextIndex and retries. With the follower's
/// hint, it goes back to the last index at which both logs can still be equal.
void Raft::on_refused(Follower& follower, const Appended& refusal, Effects& out) {
  Progress& progress = follower.progress;
  if (progress.shows_lost_entries(refusal) && refusal.disk != 0) {
    return report_lost_entries(follower, refusal.disk, out);
  }
  if (progress.is_stale(refusal)) {
    return;
  }
  dirty_ = true;
  if (progress.state() == Progress::State::replicate) {
    return progress.go_back(progress.match() + 1, log_.base());  // a message in between was lost
  }
  const Index equal = log_.last_up_to(refusal.hint, refusal.hint_term);
  const bool gone =
      refusal.hint < log_.base() || (equal == log_.base() && log_.base_term() > refusal.hint_term);
  progress.go_back(gone ? log_.base() : std::max(equal, progress.match()) + 1, log_.base());
}

// --- what is committed ---------------------------------------------------------------------------

/// Figure 2, leaders: if there exists an N such that N > commitIndex, a majority of matchIndex[i]
/// >= N, and log[N].term == currentTerm, set commitIndex = N.
void Raft::commit_by_counting(Instant now, Effects& out) {
  const Index counted =
      followers_.quorum_value(membership(), leader_disk_.durable(),
                              [](const Follower& each) { return each.progress.match(); });
  // Raft 5.4.2: Raft never commits log entries from previous terms by counting replicas. Only log
  // entries from the leader's current term are committed by counting replicas; once an entry from
  // the current term has been committed in this way, then all prior entries are committed.
  if (counted <= commit_ || log_.term_at(counted) != term_) {
    return;
  }
  leader_disk_.on_commit(now, counted);
  commit_ = counted;
  const Duration took = now - commit_progress_;
  commit_progress_ = now;
  note_commit(now, took, out);
  on_commit(out);
  continue_membership_change(now, out);
}

void Raft::note_match(NodeId from, Index before, Index match, Effects& out) const {
  if (match > before && noting(Level::debug)) {
    note(out, Level::debug,
         wire::LogFields{}
             .add("event", "acknowledged")
             .add("term", term_.value)
             .add("index", match.value)
             .add("from", from.value));
  }
}

/// Names the member whose answer completed the quorum.
void Raft::note_commit(Instant now, Duration took, Effects& out) const {
  const Level level = level_of_wait(took);
  if (!noting(level)) {
    return;
  }
  const auto last = std::ranges::find_if(followers_, [&](const Follower& each) {
    return each.heard == now && each.progress.match() >= commit_;
  });
  note(out, level,
       wire::LogFields{}
           .add("event", "commit")
           .add("term", term_.value)
           .add("index", commit_.value)
           .add("from", last == followers_.end() ? self_.value : last->id.value)
           .add("us", took.count()));
}

}  // namespace kv::raft
