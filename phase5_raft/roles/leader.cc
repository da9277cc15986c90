#include "phase5_raft/roles/leader.h"

#include <algorithm>

#include "phase5_raft/roles/log_events.h"
#include "phase5_raft/roles/tuning.h"

namespace kv::raft {

Leader::Leader(Instant now, const ServerView& server, CrossTermState& cross_term,
               Duration disk_delay)
    : server_(server),
      cross_term_(cross_term),
      term_start_(server.log.last() + 1),
      followers_(server.self, server.options),
      disk_(server.options),
      encoder_(server.options),
      commit_progress_at_(now),
      snapshot_sender_(server.options, cross_term.snapshots),
      transfer_(server.options, cross_term.transfer_again_at) {
  // The whole log is durable, because its records came before that of this server's own vote.
  disk_.begin_term(server.log.last());
  disk_.set_disk_delay(disk_delay);
  snapshot_sender_.withhold(cross_term.withholds_snapshots);
}

void Leader::end() {
  snapshot_sender_.end();
  cross_term_.transfer_again_at = transfer_.again_at();
  cross_term_.confirmed_round = rounds_.confirmed();
}

// --- time ----------------------------------------------------------------------------------------

void Leader::tick(Instant now, Effects& out) {
  if (server_.tuning != nullptr && now >= server_.tuning->send_again_at(now)) {
    schedule_round();
  }
  give_way_if_snapshot_withheld(now, out);
  advance_transfer(now, out);
}

Instant Leader::wake_at(Instant now, Duration quorum_timeout) const {
  if (rounds_.wanted() || has_entries_to_send(now)) {
    return now;
  }
  Instant at = std::min({followers_.quorum_heard(server_.membership(), now) + quorum_timeout,
                         server_.tuning == nullptr ? never : server_.tuning->send_again_at(now),
                         disk_.hangs_at(), transfer_.deadline()});
  if (round_pending_) {
    at = std::min(at, disk_.record_at(now));
  }
  for (const Follower& each : followers_) {
    at = std::min(at, followers_.heartbeat_at(each));
  }
  return at;
}

void Leader::on_link_signal(Instant now, NodeId from, const wire::LinkSignal& signal,
                            Effects& out) {
  Follower* const follower = followers_.find(from);
  if (follower == nullptr) {
    return;
  }
  if (signal.shows_transfer()) {
    follower->moved = now;
    snapshot_sender_.on_bytes_moved(now, *follower);
  }
  if (signal.event == wire::LinkEvent::watched) {
    follower->watched_until = now + wire::watched_for;
    send_commit_notices(now, out);
  }
}

// --- sending a round -----------------------------------------------------------------------------

void Leader::on_proposal(Instant now, std::size_t clients) {
  if (server_.commit == server_.log.last()) {
    commit_progress_at_ = now;
  }
  disk_.on_proposal(clients);
  schedule_round();
}

bool Leader::has_entries_to_send(Instant now) const {
  return round_pending_ && !disk_.gathers(now, server_.log.last());
}

bool Leader::round_is_due(Instant now) const {
  const auto heartbeat_due = [&](const Follower& each) {
    return now >= followers_.heartbeat_at(each);
  };
  return rounds_.wanted() || std::ranges::any_of(followers_, heartbeat_due) ||
         has_entries_to_send(now);
}

void Leader::prepare_round(Instant now, bool has_new_entries) {
  encoder_.sample(cross_term_.sampled, cross_term_.checksum);
  encoder_.begin_round(rounds_.current());
  if (server_.tuning != nullptr) {
    server_.tuning->choose_followers(now, has_new_entries);
  }
  // A follower has one heartbeat interval to answer a probe.
  for (Follower& each : followers_) {
    if (now >= followers_.heartbeat_at(each)) {
      each.progress.expire_probe(each.round);
    }
  }
}

/// A follower that does not answer is probed with heartbeats only, because entries would just fill
/// its connection.
bool Leader::window_is_open(Instant now, const Follower& follower, bool heartbeat_due) const {
  const Progress& progress = follower.progress;
  const bool is_expedited =
      progress.next() <= follower.awaited && progress.has_byte_budget(server_.options);
  return (heartbeat_due || !follower.waits) && progress.next() > server_.log.base() &&
         (progress.window_is_open(server_.options) || is_expedited) &&
         (progress.state() != Progress::State::probe || followers_.heard_lately(follower, now));
}

const Bytes& Leader::encode_with_entries(Instant now, const AppendEntries& head,
                                         Follower& follower) {
  using Content = AppendEncoder::Content;
  const AppendEncoder::Encoded& append = encoder_.encode(
      server_.log, head, follower.quiet ? Content::quiet_entries : Content::entries);
  follower.sent = now;
  follower.unanswered += follower.quiet ? 0 : 1;
  follower.progress.sent(append.last, append.bytes.size(), rounds_.next());
  return append.bytes;
}

/// The reply to a heartbeat waits until the follower's disk has the entries before it. The follower
/// answers Confirm from memory (thesis 6.4). But replicas of the first feature level lack that
/// message, and a transfer needs the disk.
bool Leader::read_needs_heartbeat(const Follower& follower, Effects& out) const {
  const Progress& progress = follower.progress;
  const bool sends_confirm = rounds_.wanted() && progress.state() == Progress::State::replicate &&
                             progress.match() + 1 < progress.next() && !transfer_.running() &&
                             has(server_.configurations.at(server_.commit).second.feature_level,
                                 Feature::reads_beside_syncs);
  if (sends_confirm) {
    const Confirm confirm{.term = server_.term, .round = rounds_.current()};
    out.send_before_sync(follower.id, encode_message(confirm));
  }
  return rounds_.wanted() && !sends_confirm;
}

Bytes Leader::heartbeat_for(Instant now, Follower& follower) {
  const Progress& progress = follower.progress;
  follower.sent = now;
  if (follower.quiet && progress.match() == server_.log.last()) {
    return encode_message(commit_notice());
  }
  ++follower.unanswered;
  const Index previous =
      progress.state() == Progress::State::snapshot ? Index{} : progress.next() - 1;
  const AppendEntries head = append_entries_after(server_, previous);
  return encoder_.encode(server_.log, head, AppendEncoder::Content::heartbeat).bytes;
}

void Leader::end_round() {
  rounds_.end();
  round_pending_ = false;
}

// --- replies and commits -------------------------------------------------------------------------

void Leader::on_follower_stored(Instant now, Index match, Effects& out) {
  disk_.on_stored_elsewhere(now, std::min(match, disk_.recorded()));
  send_commit_notices(now, out);
  advance_transfer(now, out);
}

bool Leader::report_lost_entries(const Follower& follower, const Appended& rejection,
                                 Effects& out) const {
  if (rejection.disk == 0 || !follower.progress.shows_lost_entries(rejection)) {
    return false;
  }
  AppendEntries report = commit_notice();
  report.disk = rejection.disk;
  report.acknowledged = follower.progress.match();
  out.send_before_sync(follower.id, encode_message(report));
  return true;
}

void Leader::on_commit(Instant now, Effects& out) {
  disk_.on_commit(now, server_.commit);
  log_commit(server_, now, now - commit_progress_at_, followers_, out);
  commit_progress_at_ = now;
  if (server_.tuning != nullptr) {
    server_.tuning->on_commit(out);
  }
}

void Leader::send_commit_notices(Instant now, Effects& out) {
  const Index commit = server_.commit;
  // More entries follow, and their messages carry the commit index.
  if (commit < server_.log.last()) {
    return;
  }
  for (Follower& each : followers_) {
    if (now < each.watched_until && each.told_commit < commit && each.progress.match() >= commit) {
      each.told_commit = commit;
      out.send_before_sync(each.id, encode_message(commit_notice()));
    }
  }
}

/// The leader replicates to the old members until C-new is committed. A removed member then learns
/// of that commit, so that it starts no more elections. The paper does not tell it.
void Leader::notify_removed_members(Effects& out) const {
  for (const Follower& each : followers_) {
    if (!server_.membership().includes(each.id)) {
      out.send_before_sync(each.id, encode_message(commit_notice()));
    }
  }
}

std::optional<std::uint64_t> Leader::entries_behind(NodeId node, Instant now) const {
  const Follower* const learner = followers_.find(node);
  if (learner == nullptr || learner->silent || !followers_.heard_lately(*learner, now) ||
      learner->progress.state() != Progress::State::replicate) {
    return std::nullopt;
  }
  // The learner must know that it is a member before it gets a vote. Otherwise it would not use its
  // vote.
  if (learner->progress.match() < server_.configurations.latest_index()) {
    return std::nullopt;
  }
  return server_.log.last() - learner->progress.match();
}

// --- snapshots -----------------------------------------------------------------------------------

const Follower* Leader::follower_awaiting_snapshot(Instant now) const {
  const auto found = std::ranges::find_if(followers_, [&](const Follower& each) {
    return each.progress.state() == Progress::State::snapshot && followers_.heard_lately(each, now);
  });
  return found == followers_.end() ? nullptr : &*found;
}

std::optional<Index> Leader::on_installed(Instant now, Follower& follower, const Installed& reply,
                                          Effects& out) {
  follower.heard = now;
  const auto last_included = snapshot_sender_.on(now, follower.id, reply, rounds_.next(), out);
  if (!last_included) {
    return std::nullopt;
  }
  follower.catches_up = true;
  return std::max(*last_included, follower.progress.match());
}

void Leader::on_log_trimmed(Index through, Index limit) {
  // If the limit was not reached, all followers are within the log that is kept anyway.
  for (Follower& each : followers_) {
    each.catches_up = each.catches_up && each.progress.match() >= through && through == limit;
  }
}

/// A follower may need a snapshot that this leader must withhold. Another leader may still have the
/// entries that the follower lacks, so this one gives way after a while.
void Leader::give_way_if_snapshot_withheld(Instant now, Effects& out) {
  constexpr int timeouts_max = 5;
  if (!snapshot_sender_.withholds() || follower_awaiting_snapshot(now) == nullptr) {
    gives_way_at_ = never;
  } else if (gives_way_at_ == never) {
    gives_way_at_ = now + timeouts_max * server_.options.election_timeout;
  } else if (now >= gives_way_at_) {
    gives_way_at_ = never;  // If the transfer is refused, the wait begins again.
    static_cast<void>(transfer(now, {}, out));
  }
}

// --- transfers of leadership (thesis 3.10) -------------------------------------------------------

Result<> Leader::transfer(Instant now, NodeId to, Effects& out) {
  Result<> begun = transfer_.begin(now, server_.term, to, followers_, server_.membership(), out);
  if (begun) {
    advance_transfer(now, out);
  }
  return begun;
}

bool Leader::resign(Instant now, Instant until) {
  if (!transfer_.running() && now < until) {
    // Another member may have stopped a moment ago, so only a reply to a new round counts.
    rounds_.want();
    transfer_.offer(until, rounds_.next(), server_.membership());
  }
  const bool enough_stay = transfer_.enough_stay(now, followers_, server_.membership());
  if (!enough_stay) {
    transfer_.cancel();
  }
  return enough_stay;
}

void Leader::on_follower_stopping(Instant now, NodeId from, Effects& out) {
  transfer_.on_stopping(now, from);
  advance_transfer(now, out);
}

void Leader::advance_transfer(Instant now, Effects& out) {
  transfer_.advance(now, server_.term, server_.log.last(), followers_, out);
}

}  // namespace kv::raft
