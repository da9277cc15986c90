// The path of a write. The leader proposes it, another replica forwards it (see ForwardedWrites),
// and it is answered when its entry is applied.
#include <algorithm>

#include "common/core/check.h"
#include "common/kv/command_group.h"
#include "common/kv/repeated_refusal.h"
#include "common/kv/session_expiry.h"
#include "common/store/table/value_memory.h"
#include "common/wire/log_events.h"
#include "phase5_raft/replica/raft_store.h"
#include "phase5_raft/requests/log_command.h"

namespace kv::raft {
namespace {

constexpr const char* unseen_reply = "its reply was not seen here";

/// The leader sends no longer result to a forwarder. The limit is for each command of an entry.
constexpr std::size_t forwarded_value_bytes_max = 4096;

}  // namespace

const char* RaftStore::overload_reason() const {
  if (waiting_.size() + forwarded_.open() + reads_.waiting() >= options_.requests_max ||
      forwarded_.is_full()) {
    return "too many requests wait";
  }
  // Applied entries must not count: only the next write trims them.
  if (raft_.log().bytes_behind(applied_) > options_.commit_lag_bytes_max) {
    return "too much is not committed";
  }
  return nullptr;
}

/// Appends payload_, the command with its time stamp, to the log. The next tick() replicates it.
void RaftStore::propose(Instant now, const Command& command, Waiting who, Effects& out) {
  who.commands = commands_in(command);
  if (join_waiting(command, who)) {
    return;
  }
  who.index = raft_.propose(now, EntryKind::command, payload_, who.commands);
  if (!command.origin.client.empty()) {
    proposed_[hash_of_origin(command.origin)] = who.index;
  }
  waiting_.push_back(who);
  if (logs(Level::debug)) {
    log_op(wire::Event::propose, who.index, command, out);
  }
}

/// If a client retries a command that is under way, both requests wait for the same one. Otherwise
/// retries would make slow answers even slower.
bool RaftStore::join_waiting(const Command& command, const Waiting& who) {
  if (command.origin.client.empty()) {
    return false;
  }
  const auto found = proposed_.find(hash_of_origin(command.origin));
  if (found == proposed_.end() || raft_.log().term_at(found->second) != raft_.term() ||
      found->second <= applied_) {
    return false;
  }
  if (!is_logged_in(raft_.log().at(found->second).payload, command, other_)) {
    return false;
  }
  Waiting joined = who;
  joined.index = found->second;
  auto at = std::ranges::lower_bound(waiting_, joined.index, {}, &Waiting::index);
  for (; at != waiting_.end() && at->index == joined.index; ++at) {
    if (at->is_same_request(who)) {
      return true;
    }
  }
  waiting_.insert(at, joined);
  return true;
}

// --- what the leader must be asked for -----------------------------------------------------------

void RaftStore::flush_forwarded(Instant now, Effects& out) {
  if (!forwarded_.has_unsent() || raft_.leader().value == 0) {
    return;
  }
  if (!raft_.leads()) {
    return forwarded_.forward(now, raft_.leader(), raft_.term(), out);
  }
  if (!raft_.may_propose()) {
    return;  // Leadership is being transferred, so the writes wait for the next leader.
  }
  const auto take = [&](RequestId id, Instant until, ByteView command, bool repeated) {
    payload_.clear();
    append_stamp(payload_, stamper_.stamp(now, machine_->time()));
    payload_ += command;
    check(read_log_command(payload_, entry_));  // This replica encoded it.
    propose(now, entry_.command,
            {.term = raft_.term(), .until = until, .number = id.value, .repeated = repeated}, out);
  };
  if (forwarded_.hand_over(take)) {
    want_flush_of_forwarded(now);
  }
}

void RaftStore::want_flush_of_forwarded(Instant now) {
  if (forwarded_.has_unsent()) {
    want_flush(now);
  }
}

/// after_step() then applies the entries, and so answers the writes.
void RaftStore::on(Instant now, NodeId from, const Forwarded& forwarded, Effects& out) {
  forwarded_.on(from, forwarded, out);
  raft_.learn_commit(forwarded.term, forwarded.commit);
  want_flush_of_forwarded(now);
}

void RaftStore::on(Instant now, NodeId from, const ReadQuery& query, Effects&) {
  if (reads_.on(from, query)) {
    want_flush(now);
  }
}

void RaftStore::on(Instant, NodeId from, const ReadGrant& granted, Effects& out) {
  reads_.on(from, granted, out);
}

// --- what others ask the leader for --------------------------------------------------------------

/// A repeated or late message must be ignored, because not every command has a session. But don't
/// report it as ignored: an earlier copy may have been accepted. Sequence numbers rise within a
/// boot of the forwarder. The message is for the leader of one term, and a leader remembers the
/// sequence numbers until it leads another term.
bool RaftStore::is_new_forward(Instant now, NodeId from, const Forward& forward, Effects& out) {
  std::vector<SeenBoot>& boots = seen_boots_[from];
  const auto seen = std::ranges::find(boots, forward.boot, &SeenBoot::boot);
  if (seen == boots.end()) {
    if (boots.size() == options_.forwarder_boots_max) {
      // The forwarder restarts again and again. Its boots can only be forgotten in the next term,
      // so this leader makes one begin.
      static_cast<void>(raft_.transfer(now, {}, out));
      return false;
    }
    boots.push_back({forward.boot, forward.sequence});
    return true;
  }
  const bool later = forward.sequence > seen->sequence;
  seen->sequence = std::max(seen->sequence, forward.sequence);
  return later;
}

/// Applies rules 1 and 2 of forwarded_writes.h to the write in entry_. If it returns true, the
/// write counts as taken.
bool RaftStore::is_next_in_order(NodeId from, const Forward& forward,
                                 const ForwardedCommand& write) {
  std::uint64_t& taken = std::ranges::find(seen_boots_[from], forward.boot, &SeenBoot::boot)->taken;
  if (write.follows > taken) {
    reply_to(from, {.number = write.number, .not_taken = forward.sequence, .lacks = taken + 1},
             forward.boot);
    return false;
  }
  // This is a copy. A session gives the reply again; otherwise the forwarder finds it in its log.
  if (write.number <= taken) {
    return !entry_.command.origin.client.empty();
  }
  taken = write.number;
  return true;
}

void RaftStore::on(Instant now, NodeId from, const Forward& forward, Effects& out) {
  // Don't reply in these two cases. If we have not led that term since our start, an earlier boot
  // may have accepted a copy. If the message is not new, its first copy gets the reply.
  if (forward.term != led_term_ || !is_new_forward(now, from, forward, out)) {
    return;
  }
  const bool takes = raft_.leads() && forward.term == raft_.term() && raft_.may_propose() &&
                     overload_reason() == nullptr;
  for (const ForwardedCommand& each : forward.commands) {
    payload_.clear();
    append_stamp(payload_, stamper_.stamp(now, machine_->time()));
    payload_ += each.command;
    const bool good = takes && read_log_command(payload_, entry_) &&
                      changes_something(entry_.command.verb) &&
                      (is_group(entry_.command.verb) || refusal_of(entry_.command) == nullptr);
    if (!good) {
      reply_to(from, {.number = each.number, .not_taken = forward.sequence, .reply = {}},
               forward.boot);
      continue;
    }
    if (is_ordered(entry_.command) && !is_next_in_order(from, forward, each)) {
      continue;
    }
    propose(
        now, entry_.command,
        {Index{}, raft_.term(), now + options_.request_timeout, from, each.number, forward.boot},
        out);
    raft_.expedite_last_entry(from);
  }
  want_flush(now);
}

void RaftStore::reply_to(NodeId forwarder, ForwardedReply reply, std::uint64_t boot) {
  replies_for(forwarder, boot).push_back(std::move(reply));
}

/// The next tick() sends a Forwarded with the commit index, even if these replies stay empty.
std::vector<ForwardedReply>& RaftStore::replies_for(NodeId forwarder, std::uint64_t boot) {
  auto found = std::ranges::find_if(replies_, [&](const Replies& each) {
    return each.to == forwarder && each.message.boot == boot;
  });
  if (found == replies_.end()) {
    replies_.push_back({forwarder, {.boot = boot, .replies = {}}});
    found = std::prev(replies_.end());
  }
  return found->message.replies;
}

/// These replies report what a majority has on disk, or that nothing was done. So they need not
/// wait for our own disk.
void RaftStore::flush_replies(Effects& out) {
  for (Replies& each : replies_) {
    each.message.term = raft_.term();
    each.message.commit = raft_.commit();
    out.send_before_sync(each.to, encode_message(each.message));
  }
  replies_.clear();
}

// --- what is committed ---------------------------------------------------------------------------

/// A follower that lacks more log than the size of the state gets a snapshot, which is cheaper.
std::size_t RaftStore::log_bytes_worth_keeping() const {
  return std::min(options_.log_bytes_kept,
                  std::max(options_.log_bytes_worth, machine_->memory_bytes()));
}

void RaftStore::apply_committed(Effects& out) {
  if (applied_ >= raft_.commit()) {
    return;
  }
  while (const auto entry = raft_.next_to_apply()) {
    ++applied_;
    apply_one(*entry, out);
    sample();
    if (entry->payload.size() >= ChangeRecorder::long_value_bytes && now_ != Instant{}) {
      machine_->take_changes(out.changes);
    }
  }
  free_if_long(reply_);
  resolve_earlier_terms(out);
  raft_.trim_log(log_bytes_worth_keeping(),
                 is_memory_tight() ? 0 : options_.transfer_log_bytes_max);
  if (leader_sample_ && leader_sample_->index <= applied_) {
    compare(*leader_sample_, out);
  }
}

/// Returns how many bytes of the next entry's reply a waiting request can use.
std::size_t RaftStore::reply_bytes_wanted(const Origin& origin) const {
  if (!origin.client.empty() || !truncated_.empty() || forwarded_.may_await(origin)) {
    return SIZE_MAX;
  }
  if (waiting_.empty() || waiting_.front().index != applied_) {
    return 0;
  }
  const Waiting& waiting = waiting_.front();  // without an ID, no retry has joined it
  return waiting.from.value == 0 ? SIZE_MAX : waiting.commands * forwarded_value_bytes_max;
}

void RaftStore::apply_one(const EntryView& entry, Effects& out) {
  if (entry.kind != EntryKind::command) {
    return;
  }
  check(read_log_command(entry.payload, entry_));  // The leader validated it before proposing.
  machine_->apply(entry_, reply_, reply_bytes_wanted(entry_.command.origin));
  if (logs(Level::debug) && now_ != Instant{}) {
    log_op(wire::Event::apply, applied_, entry_.command, out);
  }
  if (!proposed_.empty() && !entry_.command.origin.client.empty()) {
    const auto found = proposed_.find(hash_of_origin(entry_.command.origin));
    if (found != proposed_.end() && found->second <= applied_) {
      proposed_.erase(found);
    }
  }
  forwarded_.on_applied(entry, entry_.command.origin, reply_, out);
  std::erase_if(truncated_, [&](const Waiting& each) {
    const bool came_back = each.index == applied_ && each.term == entry.term;
    if (came_back) {
      send_result(each, Reply{reply_}, out);
    }
    return came_back;
  });
  while (!waiting_.empty() && waiting_.front().index == applied_) {
    const Waiting waiting = waiting_.front();
    waiting_.pop_front();
    check(waiting.term == entry.term);  // truncated requests are no longer in waiting_
    const bool last = waiting_.empty() || waiting_.front().index != applied_;
    send_result(waiting, last ? std::move(reply_) : Reply{reply_}, out);
  }
}

/// A forwarder gets only the commit index if the result is long, comes from a disputed state, or
/// has a sentence that is only for clients. The result of a group has its sentences in its value.
void RaftStore::send_result(const Waiting& waiting, Reply&& reply, Effects& out) {
  if (waiting.from.value == 0) {
    return out.answers.push_back(
        {RequestId{waiting.number}, reply_after(waiting.repeated, std::move(reply))});
  }
  std::vector<ForwardedReply>& replies = replies_for(waiting.from, waiting.boot);
  if (verdict_ != DataVerdict::disputed &&
      reply.value.size() <= waiting.commands * forwarded_value_bytes_max &&
      reply.why != why_refusal_is_repeated && !reply.value.contains(why_refusal_is_repeated)) {
    replies.push_back({.number = waiting.number, .not_taken = 0, .reply = std::move(reply)});
  }
}

/// Raft 5.3, 5.4: terms never decrease in a log, and applied entries stay. So when an entry of a
/// later term is applied, a command for an earlier leader has been applied before it, or never will
/// be. In the second case it can be sent again without a second execution.
void RaftStore::resolve_earlier_terms(Effects& out) {
  const Term term = *raft_.log().term_at(applied_);
  if (std::exchange(applied_term_, term) == term) {
    return;
  }
  forwarded_.on_applied_term(term, out);
  std::erase_if(truncated_, [&](const Waiting& each) {
    // The forwarding replica learns it from the log too.
    if (each.term < term && each.from.value == 0) {
      // An earlier leader may have committed a repeated write.
      const Status status = each.repeated ? Status::unknown : Status::aborted;
      send_result(each, outcome(status, "another leader came before it was committed"), out);
    }
    return each.term < term;
  });
  want_flush_of_forwarded(now_);
}

/// Entries that were removed from our log may still be in another log, and a later leader may
/// commit them.
void RaftStore::collect_truncated() {
  const RaftLog& log = raft_.log();
  while (!waiting_.empty() && (waiting_.back().index > log.last() ||
                               (waiting_.back().index > log.base() &&
                                log.term_at(waiting_.back().index) != waiting_.back().term))) {
    truncated_.push_back(waiting_.back());
    waiting_.pop_back();
  }
}

/// This replica received a snapshot instead of single entries. So the results of commands among
/// those entries are not known here.
void RaftStore::fail_unseen_writes(Effects& out) {
  const auto is_unseen = [&](const Waiting& each) {
    if (each.index <= applied_) {
      send_result(each, outcome(Status::unknown, unseen_reply), out);
    }
    return each.index <= applied_;
  };
  std::erase_if(waiting_, is_unseen);
  std::erase_if(truncated_, is_unseen);
  forwarded_.on_snapshot(raft_.leader(), raft_.term());
  resolve_earlier_terms(out);
}

// --- time ----------------------------------------------------------------------------------------

void RaftStore::expire_writes(Instant now, Effects& out) {
  const auto is_late = [&](const Waiting& each) {
    if (each.until <= now) {
      send_result(each, outcome(Status::unknown, "it was not committed in time"), out);
    }
    return each.until <= now;
  };
  while (!waiting_.empty() && is_late(waiting_.front())) {
    waiting_.pop_front();
  }
  std::erase_if(truncated_, is_late);
  forwarded_.expire(now, out);
  want_flush_of_forwarded(now);
}

}  // namespace kv::raft
