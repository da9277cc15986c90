// Log compaction: Raft 7. Applied entries are dropped, and a follower whose next entry is gone gets
// a snapshot of the state. All other followers continue to get entries meanwhile.
#include <algorithm>

#include "common/kv/members/fresh_id.h"
#include "phase5_raft/raft.h"

namespace kv::raft {

void Raft::trim_log(std::size_t bytes_kept, std::size_t bytes_for_catch_up) {
  if (log_.bytes() <= 2 * bytes_kept) {
    return;
  }
  const Index limit = log_.bytes() <= bytes_for_catch_up
                          ? snapshot_sender_.last_unneeded(now_, applied_, followers_)
                          : applied_;
  Index through = log_.base();
  for (std::size_t bytes = log_.bytes(); bytes > bytes_kept && through < limit;) {
    ++through;
    bytes -= log_.bytes_at(through);
  }
  log_.drop_through(through);
  // If the limit was not reached, all followers are within the log that is kept anyway.
  for (Follower& each : followers_) {
    each.catches_up = each.catches_up && each.progress.match() >= through && through == limit;
  }
}

// --- the leader ----------------------------------------------------------------------------------

/// Raft 7: the leader uses InstallSnapshot to send snapshots to followers that are too far behind.
void Raft::send_snapshot(Instant now, Effects& out) {
  if (snapshot_sender_.sending()) {
    return snapshot_sender_.tick(now, followers_, rounds_.next(), out);
  }
  // Only to a follower that was heard recently, since an open snapshot costs memory.
  const auto behind = std::ranges::find_if(followers_, [&](const Follower& each) {
    return each.progress.state() == Progress::State::snapshot && followers_.heard_lately(each, now);
  });
  if (behind == followers_.end() || !snapshot_sender_.can_begin()) {
    return;
  }
  snapshot_sender_.begin(now, behind->id,
                         {.term = term_,
                          .snapshot = fresh_id(random_, now),
                          .last_index = applied_,
                          .last_term = *log_.term_at(applied_),
                          .membership = configurations_.at(applied_).second,
                          .number = 0,
                          .chunk = {}},
                         rounds_.next(), out);
}

void Raft::on(Instant now, NodeId from, const Installed& installed, Effects& out) {
  now_ = now;
  if (installed.term > term_) {
    return follow(now, installed.term, {}, out);  // Raft 5.1
  }
  Follower* const follower = followers_.find(from);
  if (!leads() || installed.term < term_ || follower == nullptr ||
      !membership().accepts_disk(from, installed.disk)) {
    return;
  }
  follower->heard = now;
  if (const auto last = snapshot_sender_.on(now, from, installed, rounds_.next(), out)) {
    follower->catches_up = true;
    on_matched(now, *follower, std::max(*last, follower->progress.match()), out);
  }
}

// --- the follower --------------------------------------------------------------------------------

void Raft::on(Instant now, NodeId from, const InstallSnapshot& install, Effects& out) {
  if (!snapshot_receiver_.can_receive()) {
    return;  // impossible from a leader of this cluster
  }
  now_ = now;
  Installed answer{.term = term_, .snapshot = install.snapshot, .disk = disks_.own()};
  // Figure 13, 1: reply immediately if term < currentTerm.
  if (install.term < term_) {
    out.sends.push_back({from, encode_message(answer)});
    return;
  }
  follow(now, install.term, from, out);
  commit_heard_ = std::max(commit_heard_, install.last_index);
  answer.term = term_;
  if (install.last_index <= commit_) {  // it has all that the snapshot has
    snapshot_receiver_.drop();
    answer.done = true;
  } else if (snapshot_receiver_.admit(install)) {
    const StateSnapshots::Taken taken = take_chunk(install);
    if (taken == StateSnapshots::Taken::damaged) {
      note(out, Level::error,
           wire::LogFields{}.add("event", "image_damaged").add("from", from.value));
    } else {
      out.records.push_back(encode_record(install));
      answer.done = taken == StateSnapshots::Taken::complete;
    }
  }
  answer.next = snapshot_receiver_.acknowledge(now, from, install.snapshot);
  out.sends.push_back({from, encode_message(answer)});
}

/// Also used during recovery, when the chunks come from records.
StateSnapshots::Taken Raft::take_chunk(const InstallSnapshot& install) {
  const StateSnapshots::Taken taken = snapshot_receiver_.take(now_, install);
  // Figure 13, 4: reply and wait for more chunks if this is not the last.
  if (taken != StateSnapshots::Taken::complete) {
    return taken;
  }
  // Figure 13, 6: if the existing log has an entry with the same index and term as the snapshot's
  // last included entry, retain what follows it; 7: else discard the entire log.
  if (log_.term_at(install.last_index) == install.last_term) {
    log_.drop_through(install.last_index);
  } else {
    log_.reset(install.last_index, install.last_term);
    configurations_.reset(install.last_index, install.membership);
  }
  commit_ = std::max(commit_, install.last_index);
  applied_ = install.last_index;
  matched_ = std::max(matched_, std::min(install.last_index, log_.last()));
  // Figure 13, 8: reset the state machine using the snapshot's contents.
  snapshot_receiver_.install(install.last_index);
  return taken;
}

}  // namespace kv::raft
