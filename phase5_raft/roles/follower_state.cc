#include "phase5_raft/roles/follower_state.h"

#include <optional>
#include <utility>

#include "phase5_raft/roles/log_events.h"

namespace kv::raft {

void FollowerState::on_term_end() {
  round_ = 0;
  owes_reply_ = false;
  early_.clear();
}

void FollowerState::owe_reply(std::uint64_t round) {
  round_ = std::max(round_, round);
  owes_reply_ = owes_reply_ || round > 0;
}

/// Leader Completeness: a leader has all committed entries. Terms never decrease in a log, so the
/// leader's entry at `index` can also contradict a committed entry at another index.
bool FollowerState::admit_leaders_entry(Index index, Term term, Effects& out) {
  const Index nearest = std::clamp(index, server_.log.base(), server_.commit);
  const Term own = *server_.log.term_at(nearest);
  if ((index <= nearest && term > own) || (index >= nearest && term < own)) {
    on_contradiction(server_.leader, out);
  }
  return !is_contradicted_;
}

bool FollowerState::admit_leaders_entries(const AppendEntries& append, Effects& out) {
  // Term 0 stands for an entry that the leader has discarded.
  if (append.previous_term != Term{}) {
    admit_leaders_entry(append.previous, append.previous_term, out);
  }
  ByteView rest = append.entries;
  for (Index previous = append.previous; previous <= server_.commit; ++previous) {
    const std::optional<EntryView> entry = take_entry(rest);
    if (!entry || !admit_leaders_entry(previous + 1, entry->term, out)) {
      break;
    }
  }
  return !is_contradicted_;
}

/// The record stores the commit index, so that the last entries are also safe after a restart.
void FollowerState::on_contradiction(NodeId leader, Effects& out) {
  if (std::exchange(is_contradicted_, true)) {
    return;
  }
  out.records.push_back(
      encode_record({.previous = server_.log.last(), .commit = server_.commit}, ByteView{}));
  log_contradiction(server_, leader, out);
}

void FollowerState::notify_leader_if_stopping(Effects& out) const {
  if (is_stopping_ && server_.leader.value != 0) {
    out.send_before_sync(server_.leader, encode_message(Stopping{.term = server_.term}));
  }
}

}  // namespace kv::raft
