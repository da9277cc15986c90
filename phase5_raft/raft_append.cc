// Raft 5.3: log replication at the follower, which receives the AppendEntries RPC.
#include <algorithm>
#include <optional>

#include "common/core/check.h"
#include "common/wire/fields.h"
#include "common/wire/log_events.h"
#include "phase5_raft/raft.h"
#include "phase5_raft/roles/admission.h"
#include "phase5_raft/roles/log_events.h"

namespace kv::raft {

void Raft::on(Instant now, NodeId from, const AppendEntries& append, Effects& out) {
  now_ = now;
  // Figure 2, AppendEntries 1: reply false if term < currentTerm. The reply tells the old leader
  // the new term.
  if (append.term < term_) {
    return reply_false(from, append, out);
  }
  follow(now, append.term, from, out);
  if (!admit_entries(now, append, out)) {
    return;
  }
  // Figure 2, AppendEntries 2: reply false if the log does not contain an entry at prevLogIndex
  // whose term matches prevLogTerm.
  if (!has_previous(append)) {
    return reply_false(from, append, out);
  }
  // Figure 2, AppendEntries 3 and 4: delete conflicting entries, and append the new ones.
  store_entries(append.previous, append.entries, out);
  if (!store_early_entries(out)) {
    return;
  }
  // Figure 2, AppendEntries 5: commitIndex = min(leaderCommit, index of last new entry). Later
  // entries may be left from another leader, so leaderCommit says nothing about them. An RPC can be
  // late, so last_new_entry_ is the highest such index of this term.
  advance_commit(std::min(append.commit, last_new_entry_));
  // The next tick() replies true, by send_pending_reply().
  as_follower_.owe_reply(append.round);
}

/// Raft 5.3, the consistency check. By the Log Matching Property, the logs are then identical up to
/// that entry. Raft 7: the entries in the snapshot are committed, so they match every leader's.
bool Raft::has_previous(const AppendEntries& append) const {
  return append.previous < log_.base() || log_.term_at(append.previous) == append.previous_term;
}

/// Makes the log hold the leader's `entries` after `previous`, and writes them to stable storage.
void Raft::store_entries(Index previous, ByteView entries, Effects& out) {
  check(!leads());                 // Leader Append-Only: only a follower overwrites entries.
  check(previous <= log_.last());  // A log has no holes.
  // Skip the entries that are already in the log. Raft 5.5: RPCs are idempotent, so a repeated or
  // late request must not delete the entries that came after it.
  for (ByteView rest = entries; !rest.empty(); entries = rest, ++previous) {
    const Index index = previous + 1;
    const Term term = take_entry(rest)->term;
    if (index > log_.base() && log_.term_at(index) != term) {
      break;
    }
  }
  last_new_entry_ = std::max(last_new_entry_, previous);
  if (entries.empty()) {
    return;
  }
  // Figure 2, AppendEntries 3: if an existing entry conflicts with a new one (same index but
  // different terms), delete the existing entry and all that follow it.
  if (previous < log_.last()) {
    check(previous >= commit_);  // State Machine Safety: a committed entry is never deleted.
    log_truncation(view(), previous, out);
    delete_entries_after(previous);
  }
  // Figure 2, AppendEntries 4: append any new entries not already in the log.
  append_to_log(entries);
  // Figure 2: the log is updated on stable storage before responding to RPCs.
  out.records.push_back(encode_record({.previous = previous, .commit = commit_}, entries));
  log_append(view(), out);
}

/// The paper refuses a message that has overtaken others. admit_entries() holds it back instead,
/// and it takes steps 2 to 4 here when the log has reached it. Returns false if such a message is
/// malformed.
bool Raft::store_early_entries(Effects& out) {
  ReorderBuffer& early = as_follower_.early_messages();
  while (const std::optional<AppendEntries> append = early.take(log_.last())) {
    if (!has_previous(*append)) {
      continue;
    }
    if (!well_formed(append->entries)) {
      log_bad_message(view(), wire::Event::malformed, out);
      return false;
    }
    store_entries(append->previous, append->entries, out);
  }
  return true;
}

/// Raft 6: a server uses the latest configuration in its log, so a deleted one no longer applies.
void Raft::delete_entries_after(Index index) {
  log_.truncate_after(index);
  configurations_.truncate_after(index);
}

void Raft::append_to_log(ByteView entries) {
  while (!entries.empty()) {
    const EntryView entry = *take_entry(entries);
    log_.append(entry);
    // Raft 6: once a given server adds the new configuration entry to its log, it uses that
    // configuration for all future decisions.
    if (entry.kind == EntryKind::membership) {
      configurations_.add(log_.last(), *wire::decode<Membership>(entry.payload), log_.base());
    }
  }
  last_new_entry_ = std::max(last_new_entry_, log_.last());
}

/// Figure 2: log[] is persistent state. A restarted server rebuilds it from the records that it
/// wrote, in their order. So it repeats each deletion and each append.
void Raft::recover(const EntriesRecord& record) {
  check(record.previous >= log_.base() && record.previous <= log_.last());
  delete_entries_after(record.previous);
  restore_entries(record.entries);
  advance_commit(record.commit);
}

void Raft::restore_entries(ByteView entries) {
  check(well_formed(entries));  // The host has verified the bytes.
  append_to_log(entries);
}

/// Figure 2: commitIndex increases monotonically. next_to_apply() then returns the new entries.
void Raft::advance_commit(Index commit) {
  commit_ = std::max(commit_, std::min(commit, log_.last()));
}

// --- the reply -----------------------------------------------------------------------------------

/// One reply answers all messages since the last tick().
void Raft::send_pending_reply(Effects& out) {
  if (as_follower_.owes_reply()) {
    as_follower_.clear_owed_reply();
    as_follower_.notify_leader_if_stopping(out);
    reply_success(out);
  }
}

/// Tells the leader how far the logs match. The leader counts this reply towards a commit, so it
/// leaves only after the entries are durable.
void Raft::reply_success(Effects& out) const {
  check(!leads());
  const Appended reply{
      .term = term_, .round = as_follower_.round(), .matched = true, .match = last_new_entry_};
  out.send_after_sync(leader_, disks_.encode_reply(reply));
}

/// Raft 5.3: a rejection can carry a hint, so that the leader needs one AppendEntries for each
/// conflicting term rather than for each entry. Our hint is the last entry that may still match.
void Raft::reply_false(NodeId to, const AppendEntries& append, Effects& out) const {
  log_refusal(view(), to, append, out);
  const Index hint = log_.last_up_to(append.previous, append.previous_term);
  check(hint >= log_.base() && hint <= log_.last());
  const Appended reply{.term = term_,
                       .round = append.round,
                       .matched = false,
                       .match = append.previous,
                       .hint = hint,
                       .hint_term = *log_.term_at(hint)};
  out.send_after_sync(to, disks_.encode_reply(reply));
}

}  // namespace kv::raft
