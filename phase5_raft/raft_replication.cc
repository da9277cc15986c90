// The leader's half of log replication, and what is committed: Raft 5.3 and 5.4.2.
//
// Entries are pipelined: they are sent at once, without waiting for answers, up to a limit of
// messages and bytes for each follower. To find where a follower's log differs, the leader sends
// one message at a time.
#include <algorithm>

#include "common/core/check.h"
#include "common/core/slow_wait.h"
#include "common/wire/link_monitor.h"
#include "phase5_raft/raft.h"

namespace kv::raft {

Raft::Peer* Raft::peer(NodeId id) {
  const auto found = std::ranges::find(peers_, id, &Peer::id);
  return found == peers_.end() ? nullptr : &*found;
}

const Raft::Peer* Raft::peer(NodeId id) const {
  const auto found = std::ranges::find(peers_, id, &Peer::id);
  return found == peers_.end() ? nullptr : &*found;
}

/// Also null if its disk may not speak, so it is never counted.
const Raft::Peer* Raft::speaking_peer(NodeId id) const {
  const Peer* const found = peer(id);
  return found == nullptr || found->silent ? nullptr : found;
}

/// Promises of other disks than those in the member list do not count.
bool Raft::is_members(NodeId node, std::uint64_t disk) const {
  const std::uint64_t known = membership().disk_of(node);
  return known == 0 || known == disk;
}

Index Raft::match_of(NodeId node) const {
  if (node == self_) {
    return own_match_;
  }
  const Peer* found = speaking_peer(node);
  return found == nullptr ? Index{} : found->match;
}

// --- what the leader takes in --------------------------------------------------------------------

Index Raft::propose(Instant now, EntryKind kind, ByteView payload) {
  check(leads());
  now_ = now;
  if (commit_ == log_.last()) {
    commit_progress_ = now;
  }
  log_.append(term_, kind, payload);
  dirty_ = true;
  return log_.last();
}

std::uint64_t Raft::confirm(Instant now) {
  check(leads());
  now_ = now;
  round_wanted_ = true;
  return round_ + 1;
}

void Raft::beat(Instant now, NodeId to) {
  check(leads());
  now_ = now;
  if (Peer* each = peer(to)) {
    each->sent = now - options_.heartbeat_every;
  }
}

// --- time ----------------------------------------------------------------------------------------

void Raft::lead(Instant now, Effects& out) {
  if (disk_hangs(now)) {
    return step_down(now, "own_disk_hangs", out);
  }
  // Thesis 6.2: a leader steps down if an election timeout elapses without a successful round of
  // heartbeats to a majority of its cluster.
  if (now - quorum_heard(now) >= current_timeout()) {
    return step_down(now, "no_majority", out);
  }
  dirty_ = dirty_ || now >= send_again_at(now);
  go_on_with_transfer(now, out);
  go_on_with_images(now, out);
}

/// Records have waited for our disk for an election timeout, and nothing has become durable.
bool Raft::disk_hangs(Instant now) const {
  return own_match_ < recorded_ && now - disk_progress_ >= options_.election_timeout;
}

/// The latest time since which a majority, with this member, was heard.
Instant Raft::quorum_heard(Instant now) const {
  return membership().quorum_value([&](NodeId node) {
    const Peer* found = speaking_peer(node);
    if (found != nullptr) {
      return std::max(found->heard, found->moved);
    }
    return node == self_ ? now : Instant{};
  });
}

bool Raft::beat_due(const Peer& each, Instant now) const {
  return now - each.sent >= options_.heartbeat_every;
}

// --- what leaves ---------------------------------------------------------------------------------

/// One message for each follower (or a few, if there is much), and one record for all new entries.
/// The messages do not wait for the record (thesis 10.2.1): a message to ourselves confirms it.
void Raft::replicate(Instant now, Effects& out) {
  const bool beats =
      std::ranges::any_of(peers_, [&](const Peer& each) { return beat_due(each, now); });
  if (gathers(now) && !round_wanted_ && !beats) {
    return;
  }
  const bool fresh = recorded_ < log_.last();
  if (fresh) {
    record_proposals(now, out);
  }
  if (!dirty_ && !round_wanted_ && !beats) {
    return;
  }
  begin_round();
  choose_followers(now, fresh);
  for (Peer& each : peers_) {
    tell(each, now, out);
  }
  dirty_ = round_wanted_ = false;
}

/// New entries wait for the ones under way, so that they share a message and a record.
bool Raft::gathers(Instant now) const {
  return recorded_ < log_.last() && now < gathering_.due(now, log_.last() - recorded_);
}

/// Usually one record. After an election there may be more entries than one record can hold.
void Raft::record_proposals(Instant now, Effects& out) {
  gathering_.left(now);
  if (own_match_ == recorded_) {
    disk_progress_ = now;
  }
  while (recorded_ < log_.last()) {
    EntriesRecord record{.previous = recorded_, .commit = commit_, .entries = {}};
    recorded_ = log_.copy_to(record.entries, recorded_ + 1, options_.append_bytes_max);
    out.records.push_back(encode_record(record));
  }
  out.sends.push_back({self_, encode_message(Appended{.term = term_,
                                                      .round = round_,
                                                      .matched = true,
                                                      .match = recorded_,
                                                      .hint = {},
                                                      .hint_term = {},
                                                      .disk = disk_})});
}

void Raft::begin_round() {
  ++round_;
  encoded_.bytes.clear();
  count_rounds();
}

void Raft::tell(Peer& each, Instant now, Effects& out) {
  const bool beat = beat_due(each, now);
  // A long probe may just be late, until the follower answers a heartbeat that left after it.
  if (beat && each.round >= each.probe_round) {
    each.probing = false;  // the probe or its answer counts as lost
  }
  if (each.pace != Pace::image && each.next <= log_.base()) {
    go_back(each, each.match + 1);  // it was so slow that its next entry is gone
  }
  bool told = false;
  while ((beat || told || !each.waits) && may_send_entries(each, now)) {
    send_entries(each, now, out);
    told = true;
  }
  if (!told && (beat || round_wanted_)) {
    send_heartbeat(each, now, out);
  }
}

bool Raft::may_send_entries(const Peer& each, Instant now) const {
  if (each.next > log_.last() || each.next <= log_.base()) {
    return false;
  }
  switch (each.pace) {
    case Pace::probe:
      // A silent follower gets messages without entries, which would only fill its connection.
      return !each.probing && now - each.heard < options_.election_timeout;
    case Pace::replicate:
      return each.in_flight.size() < options_.in_flight_max &&
             each.in_flight_bytes < options_.in_flight_bytes_max;
    case Pace::image:
      return false;
  }
  return false;
}

void Raft::send_entries(Peer& each, Instant now, Effects& out) {
  const Bytes& message =
      encoded_append(each.next - 1, each.quiet ? Content::quiet_entries : Content::entries);
  out.sends.push_back({each.id, message, false});
  each.sent = now;
  each.unanswered += each.quiet ? 0 : 1;
  if (each.pace == Pace::probe) {
    each.probing = true;
    each.probe_round = message.size() < wire::long_message_bytes ? 0 : round_ + 1;
    return;
  }
  each.in_flight.push_back({encoded_.last, message.size()});
  each.in_flight_bytes += message.size();
  each.next = encoded_.last + 1;
}

/// Tells the follower who leads, and asks whether its log matches ours as far as we think.
void Raft::send_heartbeat(Peer& each, Instant now, Effects& out) {
  const bool known = each.pace != Pace::image;
  each.sent = now;
  if (each.quiet && each.match == log_.last()) {
    out.sends.push_back({each.id, encode_message(notice_of_commit()), false});
    return;
  }
  ++each.unanswered;
  out.sends.push_back(
      {each.id, encoded_append(known ? each.next - 1 : Index{}, Content::question), false});
}

/// Belongs to no round and needs no answer. For followers whose log matches ours up to there.
AppendEntries Raft::notice_of_commit() const {
  return {.term = term_,
          .previous = commit_,
          .previous_term = log_.term_at(commit_).value_or(Term{}),
          .commit = commit_};
}

/// Followers at the same position get the same bytes.
const Bytes& Raft::encoded_append(Index previous, Content content) {
  if (!encoded_.bytes.empty() && encoded_.previous == previous && encoded_.content == content) {
    return encoded_.bytes;
  }
  AppendEntries append{.term = term_,
                       .previous = previous,
                       .previous_term = log_.term_at(previous).value_or(Term{}),
                       .commit = commit_,
                       .round = content == Content::quiet_entries ? 0 : round_,
                       .sampled = sampled_,
                       .checksum = sampled_checksum_,
                       .entries = {}};
  encoded_.last = previous;
  if (content != Content::question) {
    encoded_.last = log_.copy_to(append.entries, previous + 1, options_.append_bytes_max);
  }
  encoded_.previous = previous;
  encoded_.content = content;
  encoded_.bytes = encode_message(std::move(append));
  return encoded_.bytes;
}

/// From now on one message at a time, until an answer confirms the position.
void Raft::go_back(Peer& each, Index next) {
  each.in_flight.clear();
  each.in_flight_bytes = 0;
  each.probing = false;
  each.next = next;
  each.pace = next <= log_.base() ? Pace::image : Pace::probe;
  dirty_ = true;
}

// --- what comes back -----------------------------------------------------------------------------

void Raft::on(Instant now, NodeId from, const Appended& appended, Effects& out) {
  now_ = now;
  if (from != self_ && !is_members(from, appended.disk)) {
    return;
  }
  if (appended.term > term_) {
    return follow(now, appended.term, {}, out);  // Raft 5.1
  }
  Peer* each = peer(from);
  if (!leads() || appended.term < term_ || (each == nullptr && from != self_)) {
    return;
  }
  if (from == self_) {
    note_match(self_, own_match_, appended.match, out);
    own_match_ = std::max(own_match_, appended.match);
    disk_progress_ = now;
    return commit_by_counting(now, out);
  }
  each->heard = now;
  each->unanswered = 0;
  each->silent = appended.silent;
  if (appended.round > each->round) {
    each->round = appended.round;
    count_rounds();
  }
  if (appended.matched) {
    on_matched(now, *each, appended.match, out);
    go_on_with_transfer(now, out);
  } else {
    on_refused(*each, appended, out);
  }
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

/// Figure 2, leaders: if successful, update nextIndex and matchIndex for the follower.
void Raft::on_matched(Instant now, Peer& each, Index match, Effects& out) {
  if (match > log_.last()) {
    return;  // impossible: no follower has more than we do
  }
  const bool moved = match > each.match;
  note_match(each.id, each.match, match, out);
  each.match_round = moved ? round_ + 1 : each.match_round;
  each.match = std::max(each.match, match);
  while (!each.in_flight.empty() && each.in_flight.front().last <= each.match) {
    each.in_flight_bytes -= each.in_flight.front().bytes;
    each.in_flight.pop_front();
  }
  const bool known = each.match >= log_.base();
  if ((each.pace == Pace::probe && each.match + 1 >= each.next) ||
      (each.pace == Pace::image && known)) {
    go_back(each, each.match + 1);
    each.pace = known ? Pace::replicate : each.pace;
  }
  each.next = std::max(each.next, each.match + 1);
  dirty_ = dirty_ || each.next <= log_.last();
  if (moved) {
    commit_by_counting(now, out);
  }
}

/// Raft 5.3: after a rejection, the leader decrements nextIndex and retries. With the follower's
/// hint, it goes back to the last index at which both logs can still be equal.
void Raft::on_refused(Peer& each, const Appended& refused, Effects& out) {
  const bool lost_entries = refused.hint < each.match && refused.round >= each.match_round;
  if (lost_entries && refused.disk != 0) {
    return remind(each, refused.disk, out);
  }
  const bool stale =
      refused.match <= each.match || (each.pace == Pace::probe && refused.match + 1 != each.next);
  if (stale || each.pace == Pace::image) {
    return;
  }
  if (each.pace == Pace::replicate) {
    return go_back(each, each.match + 1);  // a message in between was lost
  }
  const Index equal = log_.last_up_to(refused.hint, refused.hint_term);
  const bool gone =
      refused.hint < log_.base() || (equal == log_.base() && log_.base_term() > refused.hint_term);
  go_back(each, gone ? log_.base() : std::max(equal, each.match) + 1);
}

/// It had acknowledged more entries than it has now, so its disk is an old copy.
void Raft::remind(const Peer& each, std::uint64_t disk, Effects& out) const {
  AppendEntries reminder = notice_of_commit();
  reminder.disk = disk;
  reminder.acknowledged = each.match;
  out.sends.push_back({each.id, encode_message(reminder), false});
}

/// Finds the latest round that a majority has confirmed.
void Raft::count_rounds() {
  const std::uint64_t confirmed = membership().quorum_value([this](NodeId node) {
    const Peer* found = speaking_peer(node);
    return found != nullptr ? found->round : node == self_ ? round_ : 0;
  });
  confirmed_round_ = std::max(confirmed_round_, confirmed);
}

/// Raft 5.4.2: Raft never commits log entries from previous terms by counting replicas. Only log
/// entries from the leader's current term are committed by counting replicas; once an entry from
/// the current term has been committed in this way, then all prior entries are committed.
void Raft::commit_by_counting(Instant now, Effects& out) {
  const Index counted = membership().quorum_value([this](NodeId node) { return match_of(node); });
  if (counted <= commit_ || log_.term_at(counted) != term_) {
    return;
  }
  if (counted >= recorded_) {
    gathering_.done(now, counted - commit_, log_.last() - counted);
  }
  commit_ = counted;
  const Duration took = now - commit_progress_;
  commit_progress_ = now;
  on_commit(out);
  if (const Level level = level_of_wait(took); noting(level)) {
    const auto last = std::ranges::find_if(
        peers_, [&](const Peer& each) { return each.heard == now && each.match >= counted; });
    note(out, level,
         wire::LogFields{}
             .add("event", "commit")
             .add("term", term_.value)
             .add("index", commit_.value)
             .add("from", last == peers_.end() ? self_.value : last->id.value)
             .add("us", took.count()));
  }
  go_on_with_membership(now, out);
}

}  // namespace kv::raft
