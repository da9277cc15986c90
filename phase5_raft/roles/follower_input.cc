// Screens the leader's AppendEntries before the rules of figure 2 see them. A follower drops
// malformed entries, and keeps messages that overtook others. It halts if the leader contradicts a
// committed entry.
#include <algorithm>
#include <optional>
#include <utility>

#include "common/replica/members/contradiction.h"
#include "common/wire/fields.h"
#include "phase5_raft/raft.h"

namespace kv::raft {

/// Returns whether all entries are valid, and their terms never decrease.
bool Raft::well_formed(ByteView entries) {
  const auto is_membership = [](ByteView payload) {
    const auto decoded = wire::decode<Membership>(payload);
    return decoded && refusal_of(*decoded) == nullptr;
  };
  Term last_term;
  while (!entries.empty()) {
    const std::optional<EntryView> entry = take_entry(entries);
    if (!entry || entry->term < last_term ||
        (entry->kind == EntryKind::membership && !is_membership(entry->payload))) {
      return false;
    }
    last_term = entry->term;
  }
  return true;
}

bool Raft::admit(Instant now, const AppendEntries& append, Effects& out) {
  commit_heard_ = std::max(commit_heard_, append.commit);
  // An old copy of this disk would vote as if it had promised nothing since the copy was made.
  if (disks_.detect_loss(append, log_.last())) {
    return false;
  }
  // A message that overtook others waits for them. Heartbeats and probes never wait: the leader
  // sends them to find out where the logs differ.
  const bool is_early =
      !append.entries.empty() && last_new_entry_ != Index{} && append.previous > log_.last();
  if (is_early && early_.keep(now, append)) {
    return false;
  }
  if (!well_formed(append.entries) && has_previous(append)) {
    note_bad_message("malformed", out);
    return false;
  }
  return admit_leaders_entries(append, out);
}

/// Leader Completeness: a leader has all committed entries. Terms never decrease in a log, so the
/// leader's entry at `index` can also contradict a committed entry at another index.
bool Raft::admit_leaders_entry(Index index, Term term, Effects& out) {
  const Index nearest = std::clamp(index, log_.base(), commit_);
  const Term own = *log_.term_at(nearest);
  if ((index <= nearest && term > own) || (index >= nearest && term < own)) {
    track_contradiction(leader_, out);
  }
  return !is_contradicted_;
}

/// Checks the previous entry, and the new ones up to the first that is not committed here.
bool Raft::admit_leaders_entries(const AppendEntries& append, Effects& out) {
  // Term 0 stands for an entry that the leader has discarded.
  if (append.previous_term != Term{}) {
    admit_leaders_entry(append.previous, append.previous_term, out);
  }
  ByteView rest = append.entries;
  for (Index previous = append.previous; previous <= commit_; ++previous) {
    const std::optional<EntryView> entry = take_entry(rest);
    if (!entry || !admit_leaders_entry(previous + 1, entry->term, out)) {
      break;
    }
  }
  return !is_contradicted_;
}

/// The record stores the commit index, so that the last entries are also safe after a restart.
void Raft::track_contradiction(NodeId leader, Effects& out) {
  if (std::exchange(is_contradicted_, true)) {
    return;
  }
  out.records.push_back(encode_record({.previous = log_.last(), .commit = commit_}, ByteView{}));
  note(out, Level::error,
       wire::LogFields{}
           .add("event", contradicted_event)
           .add("from", leader.value)
           .add("index", commit_.value)
           .add("why", why_contradicted));
}

}  // namespace kv::raft
