// Screens the leader's AppendEntries before the rules of figure 2 see them. A follower drops
// malformed entries, and keeps messages that overtook others.
#include <algorithm>
#include <optional>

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
  return true;
}

}  // namespace kv::raft
