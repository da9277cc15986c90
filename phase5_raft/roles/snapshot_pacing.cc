// Decides how much log stays in memory, and which chunks of a snapshot count.
#include <algorithm>

#include "common/core/check.h"
#include "phase5_raft/raft.h"

namespace kv::raft {

/// Raft 7: once a server completes writing a snapshot, it may delete the entries that it covers.
/// That rule is for the disk. This function frees only memory, which needs no snapshot.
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
  check(through <= applied_);
  log_.drop_through(through);
  // If the limit was not reached, all followers are within the log that is kept anyway.
  for (Follower& each : followers_) {
    each.catches_up = each.catches_up && each.progress.match() >= through && through == limit;
  }
}

/// A member without a StateSnapshots drops the chunk. No leader of its cluster sends one.
bool Raft::admit(Instant now, const InstallSnapshot& install) {
  if (!snapshot_receiver_.can_receive()) {
    return false;
  }
  now_ = now;
  if (install.term >= term_) {
    commit_heard_ = std::max(commit_heard_, install.last_index);
  }
  return true;
}

/// A follower needs a snapshot that this leader must withhold. Another leader may still have the
/// entries that it lacks, so this one gives way after a while.
void Raft::track_withheld_snapshot(Instant now, Effects& out) {
  constexpr int timeouts_max = 5;
  const auto waits = [&](const Follower& each) {
    return each.progress.state() == Progress::State::snapshot && followers_.heard_lately(each, now);
  };
  if (!snapshot_sender_.withholds() || std::ranges::none_of(followers_, waits)) {
    gives_way_at_ = never;
  } else if (gives_way_at_ == never) {
    gives_way_at_ = now + timeouts_max * options_.election_timeout;
  } else if (now >= gives_way_at_) {
    gives_way_at_ = never;  // If the transfer is refused, the wait begins again.
    static_cast<void>(transfer(now, {}, out));
  }
}

/// Only a reply of this term counts, from a follower with the right disk.
void Raft::send_next_chunks(Instant now, NodeId from, const Installed& reply, Effects& out) {
  Follower* const follower = followers_.find(from);  // Only a leader has followers.
  if (follower == nullptr || reply.term != term_ || !membership().accepts_disk(from, reply.disk)) {
    return;
  }
  follower->heard = now;
  if (const auto last_included = snapshot_sender_.on(now, from, reply, rounds_.next(), out)) {
    follower->catches_up = true;
    on_matched(now, *follower, std::max(*last_included, follower->progress.match()), out);
  }
}

}  // namespace kv::raft
