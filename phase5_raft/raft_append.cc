// The follower's half of log replication: Raft 5.3.
#include <algorithm>

#include "common/core/check.h"
#include "common/wire/fields.h"
#include "phase5_raft/raft.h"

namespace kv::raft {
namespace {

bool is_membership(ByteView payload) {
  const auto membership = wire::decode<Membership>(payload);
  return membership && refusal_of(*membership) == nullptr;
}

/// Valid entries only, whose terms never decrease.
bool well_formed(ByteView entries) {
  Term term;
  while (!entries.empty()) {
    const std::optional<EntryView> entry = take_entry(entries);
    if (!entry || entry->term < term ||
        (entry->kind == EntryKind::membership && !is_membership(entry->payload))) {
      return false;
    }
    term = entry->term;
  }
  return true;
}

}  // namespace

void Raft::on(Instant now, NodeId from, const AppendEntries& append, Effects& out) {
  now_ = now;
  // Figure 2, AppendEntries 1: reply false if term < currentTerm. The old leader learns of the new
  // term from it.
  if (append.term < term_) {
    return refuse(from, append, out);
  }
  follow(now, append.term, from, out);
  commit_heard_ = std::max(commit_heard_, append.commit);
  // An old copy of this disk would vote as if it had promised nothing since.
  if (disks_.detect_loss(append, log_.last())) {
    return;
  }
  // Figure 2, AppendEntries 2: reply false if the log does not contain an entry at prevLogIndex
  // whose term matches prevLogTerm. A message that came too early is kept, not refused.
  if (!has_previous(append)) {
    if (!keep_early(now, append)) {
      refuse(from, append, out);
    }
    return;
  }
  if (!take_entries(append.previous, append.entries, &out) || !take_early(out)) {
    return note(out, Level::error,
                wire::LogFields{}.add("event", "malformed").add("from", from.value));
  }
  // Figure 2, AppendEntries 5: commitIndex = min(leaderCommit, index of last new entry). Here the
  // second is matched_, over all messages of this term's leader, since they can overtake each
  // other.
  advance_commit(std::min(append.commit, matched_));
  round_seen_ = std::max(round_seen_, append.round);
  owes_answer_ = owes_answer_ || append.round > 0;  // one answer for all messages of a turn
}

/// Everything up to base() is committed, so it matches.
bool Raft::has_previous(const AppendEntries& append) const {
  return append.previous < log_.base() || log_.term_at(append.previous) == append.previous_term;
}

/// False, and no change, if the bytes are not valid entries. With `out`, new entries are recorded.
bool Raft::take_entries(Index previous, ByteView entries, Effects* out) {
  if (!well_formed(entries)) {
    return false;
  }
  Index index = previous;
  bool recorded = false;
  while (!entries.empty()) {
    const ByteView rest = entries;
    const std::optional<EntryView> entry = take_entry(entries);
    ++index;
    if (index <= log_.base() || log_.term_at(index) == entry->term) {
      continue;  // it is there already; an old message must not remove later entries
    }
    // Figure 2, AppendEntries 3: if an existing entry conflicts with a new one, delete the existing
    // entry and all that follow it.
    if (index <= log_.last()) {
      check(index > commit_);  // State Machine Safety
      log_.truncate_after(index - 1);
      configurations_.truncate_after(index - 1);
    }
    if (out != nullptr && !recorded) {
      recorded = true;  // this entry and all after it are new
      out->records.push_back(encode_record(
          EntriesRecord{.previous = index - 1, .commit = commit_, .entries = Bytes{rest}}));
    }
    place_entry(index, *entry);
  }
  matched_ = std::max(matched_, index);
  if (out != nullptr && recorded && noting(Level::debug)) {
    note(*out, Level::debug,
         wire::LogFields{}
             .add("event", "append")
             .add("term", term_.value)
             .add("from", leader_.value)
             .add("last", log_.last().value));
  }
  return true;
}

/// Figure 2, AppendEntries 4: append any new entries not already in the log.
void Raft::place_entry(Index index, const EntryView& entry) {
  check(index == log_.last() + 1);
  log_.append(entry);
  // Raft 6: once a given server adds the new configuration entry to its log, it uses that
  // configuration for all future decisions.
  if (entry.kind == EntryKind::membership) {
    configurations_.add(index, *wire::decode<Membership>(entry.payload), log_.base());
  }
}

void Raft::advance_commit(Index commit) {
  commit_ = std::max(commit_, std::min(commit, log_.last()));
}

// --- answers -------------------------------------------------------------------------------------

/// It waits for the records of the entries.
void Raft::send_appended(Effects& out) {
  owes_answer_ = false;
  tell_if_stopping(out);
  out.sends.push_back({leader_, encode_message(Appended{.term = term_,
                                                        .round = round_seen_,
                                                        .matched = true,
                                                        .match = matched_,
                                                        .hint = {},
                                                        .hint_term = {},
                                                        .disk = disks_.own(),
                                                        .silent = !disks_.speaks()})});
}

/// Raft 5.3: the follower can include the term of the conflicting entry and the first index it
/// stores for that term. Here it sends the last index at which the logs can still be equal, with
/// its term. So the leader needs at most one probe for each term.
void Raft::refuse(NodeId to, const AppendEntries& append, Effects& out) const {
  const Index hint = log_.last_up_to(append.previous, append.previous_term);
  out.sends.push_back({to, encode_message(Appended{.term = term_,
                                                   .round = append.round,
                                                   .matched = false,
                                                   .match = append.previous,
                                                   .hint = hint,
                                                   .hint_term = *log_.term_at(hint),
                                                   .disk = disks_.own(),
                                                   .silent = !disks_.speaks()})});
}

}  // namespace kv::raft
