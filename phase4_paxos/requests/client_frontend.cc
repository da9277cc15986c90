#include "phase4_paxos/requests/client_frontend.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/core/hash.h"
#include "common/kv/command_group.h"
#include "common/kv/program.h"
#include "common/kv/scan.h"
#include "common/kv/session_expiry.h"
#include "common/store/sessions.h"
#include "common/wire/hop_fields.h"
#include "common/wire/log_events.h"
#include "common/wire/text/line.h"
#include "phase4_paxos/requests/operation_notes.h"

namespace kv::paxos {
namespace {

constexpr std::size_t forward_header_bytes = 2;
constexpr int sends_before_again = 4;  // a batch may have to wait at the leader for a while

constexpr const char* outcome_not_seen = "its outcome was not seen";

ByteView batch_of(const Bytes& forward) {
  return ByteView{forward}.substr(forward_header_bytes);
}

bool has_hash(ByteView batch, std::uint64_t hash) {
  return hash_of(batch) == hash || hash_of(independent_copy(batch)) == hash;
}

Reply refusal(Status status, const char* why) {
  return {.status = status, .why = why};
}

}  // namespace

void ClientFrontend::start(Instant now, std::uint64_t boot) {
  now_ = now;
  boot_ = boot;
  booted_ = false;
  if (options_.leadership == Leadership::none) {
    leader_ = {.round = 0, .node = self_.value, .boot = boot};
  }
}

void ClientFrontend::on_booted(std::uint64_t boot) {
  booted_ = booted_ || boot == boot_;
}

// --- in ------------------------------------------------------------------------------------------

void ClientFrontend::request(Instant now, RequestId id, const Command& command,
                             RoleOutput& output) {
  now_ = now;
  if (command.verb == Verb::ping) {
    return output.answer(id, {});
  }
  if (bytes_ > options_.frontend_bytes_max) {
    return output.answer(id, refusal(Status::unavailable, "too many commands wait to be chosen"));
  }
  check_at_ = std::min(check_at_, now + options_.resend_after);
  if (may_read_alone(now, command)) {
    answered_.push_back({.reads = {{id, command}}, .since = now, .number = ++last_read_ask_});
    return pass_reads_to_learner(output);
  }
  if (!changes_something(command.verb)) {
    if (reads_.reads.empty()) {
      reads_.since = now;
    }
    if (asks_for_view(command)) {
      output.expect_view(id);
    }
    reads_.reads.push_back({id, command});
    return;
  }
  if (!waits_already(id, command)) {
    gather(now, id, command);
  }
}

/// Without a leader a read costs a ballot, so idle proposers would compete for their sweeps. A
/// sweep needs a ballot only if no proposer is heard, and an open slot or a watcher waits for one.
bool ClientFrontend::may_read_alone(Instant now, const Command& command) const {
  if (options_.leadership != Leadership::none || command.verb != Verb::scan || !ready() ||
      scan_of(command).value_or(Scan{}).which != Scan::Which::due) {
    return false;
  }
  return has_leader(now) || (!has_open_slot_ && command.key != watched_sweep_key);
}

/// If a client retries an operation that is still waiting here, both requests wait for the same
/// one. Otherwise, if slots take longer than the clients' timeouts, copies would fill the log, and
/// later operations would always time out. Another command with the same ID is no retry: it goes
/// into the log, where the session refuses one of the two.
bool ClientFrontend::waits_already(RequestId id, const Command& command) {
  const Origin& origin = command.origin;
  if (origin.client.empty()) {
    return false;
  }
  const auto [operation, fresh] =
      numbered_.try_emplace({origin.client, origin.sequence, fingerprint_of(command)}, id);
  if (fresh) {
    repeated_[id.value].operation = operation;
  } else {
    repeated_.at(operation->second.value).again.push_back(id);
  }
  return !fresh;
}

/// Answers the client's request and its retries.
void ClientFrontend::answer(RequestId id, const Reply& reply, RoleOutput& output) {
  output.answer(id, reply);
  const auto repeated = repeated_.extract(id.value);
  if (repeated.empty()) {
    return;
  }
  for (const RequestId again : repeated.mapped().again) {
    output.answer(again, reply);
  }
  numbered_.erase(repeated.mapped().operation);
}

void ClientFrontend::answer_read(const Read& read, const Reply& reply, RoleOutput& output) {
  asks_for_view(read.command) ? output.answer_view(read.request, reply)
                              : output.answer(read.request, reply);
}

void ClientFrontend::gather(Instant now, RequestId id, const Command& command, bool took_effect) {
  if (gathered_.empty() || gathered_.back().commands.size() >= options_.batch_bytes ||
      gathered_.back().took_effect != took_effect) {
    gathered_.push_back({.commands = {}, .requests = {}, .since = now, .took_effect = took_effect});
  }
  Gathered& last = gathered_.back();
  const std::size_t before = last.commands.size();
  append_command(last.commands, command, scratch_);
  last.requests.push_back(id);
  last.command_count += commands_in(command);
  last.is_ordered = last.is_ordered || is_ordered(command);
  bytes_ += last.commands.size() - before;
}

void ClientFrontend::on_leader(Instant now, const Ballot& ballot) {
  now_ = now;
  if (ballot < leader_) {
    return;
  }
  heard_at_ = now;
  if (options_.leadership == Leadership::none) {
    return;  // the frontend uses its own proposer, even if another one won last
  }
  if (ballot > leader_) {
    leader_is_new_ = waits();
    leader_ = ballot;
  }
}

void ClientFrontend::on_link_signal(Instant now, NodeId from, const wire::LinkSignal& signal) {
  links_.hear(now, from, signal);
  if (from == leader() && signal.event == wire::LinkEvent::arriving) {
    heard_at_ = now;
  }
}

// --- out -----------------------------------------------------------------------------------------

void ClientFrontend::tick(Instant now, RoleOutput& output) {
  now_ = now;
  const bool fills_gap = must_fill_gap();
  if (fills_gap) {
    has_gap_ = false;
    resent_first_ = first_;
    resent_end_ = first_ + open_.size();
  }
  if (leader_is_new_ || fills_gap) {
    leader_is_new_ = false;
    send_again(now, true, output);
  }
  while (can_forward()) {
    forward_batches(now, output);
  }
  if (can_ask()) {
    ask(now, output);
  }
  if (now >= check_at_) {
    const char* const why_unsent = !booted_ || !may_vote_ ? "this replica may not vote yet"
                                   : has_proposer(now)
                                       ? "earlier requests still wait for a majority"
                                       : "there is no leader";
    give_up(now - options_.command_timeout, why_unsent, "no majority answers", output);
    send_again(now, false, output);
    check_at_ = waits() ? now + options_.resend_after : never;
  }
}

Instant ClientFrontend::wake_at() const {
  return leader_is_new_ || must_fill_gap() || can_forward() || can_ask() ? now_ : check_at_;
}

void ClientFrontend::forward_batches(Instant now, RoleOutput& output) {
  Gathered& next = gathered_.front();
  const BatchId id{self_, boot_, first_ + open_.size(), next.is_ordered && !open_.empty()};
  const Bytes head = begin_batch(id);
  Bytes message = pack(Forward{}, head);
  message.append(next.commands);
  bytes_ += message.size() - next.commands.size();
  open_bytes_ += message.size();
  if (output.logs(Level::debug)) {
    output.log_event(Level::debug, event_of("desk", wire::Event::forward)
                                       .add("parcel", id.number)
                                       .add("commands", next.command_count)
                                       .add("to", leader_.node)
                                       .text());
  }
  log_forwarded(batch_of(message), self_, {leader_.node}, output);
  output.send_before_sync({leader_.node}, message);
  open_.push_back({.message = std::move(message),
                   .requests = std::move(next.requests),
                   .since = now,
                   .sent_at = now,
                   .took_effect = next.took_effect});
  gathered_.pop_front();
}

void ClientFrontend::ask(Instant now, RoleOutput& output) {
  asked_ = std::exchange(reads_, {});
  asked_->number = ++last_read_ask_;
  asked_->sent_at = now;
  log_reads(wire::Event::read_query, "to", output);
  output.send_before_sync({leader_.node}, pack(ReadAsk{boot_, asked_->number}));
}

void ClientFrontend::log_reads(wire::Event event, const char* side, RoleOutput& output) const {
  if (!asked_ || !output.logs(Level::debug) || leader_.node == self_.value) {
    return;
  }
  for (const auto& read : asked_->reads) {
    for_each_command(read.command, [&](const Command& each) {
      if (wire::is_clients_read(each)) {
        output.log_event(Level::debug, wire::hop_fields(event, each, side, {leader_.node}));
      }
    });
  }
}

void ClientFrontend::send_again(Instant now, bool all, RoleOutput& output) {
  if (!ready()) {
    return;
  }
  const auto is_lost = [&](const Open& open) {
    return now - open.sent_at >= sends_before_again * options_.resend_after &&
           links_.may_repeat(now, leader(), open.sent_at, open_bytes_, output.sends());
  };
  for (Open& open : open_) {
    if (!open.requests.empty() && (all || is_lost(open))) {
      open.sent_at = now;
      log_forwarded(batch_of(open.message), self_, {leader_.node}, output);
      // The batch before the first one may have been given up, and never take effect.
      const bool is_first = &open == &open_.front();
      output.send_before_sync(
          {leader_.node},
          is_first ? pack(Forward{}, independent_copy(batch_of(open.message))) : open.message);
    }
  }
  if (asked_ && (all || now - asked_->sent_at >= options_.resend_after)) {
    asked_->sent_at = now;
    log_reads(wire::Event::read_query, "to", output);
    output.send_before_sync({leader_.node}, pack(ReadAsk{boot_, asked_->number}));
  }
}

void ClientFrontend::abandon(const char* why, RoleOutput& output) {
  give_up(never, why, why, output);
}

/// Answers all requests that have waited since before `oldest`. If a batch with the request was
/// sent, its result is unknown.
void ClientFrontend::give_up(Instant oldest, const char* why_here, const char* why_away,
                             RoleOutput& output) {
  while (!gathered_.empty() && gathered_.front().since <= oldest) {
    const bool certain = !gathered_.front().took_effect;
    for (const RequestId id : gathered_.front().requests) {
      answer(id,
             certain ? refusal(Status::unavailable, why_here)
                     : refusal(Status::unknown, outcome_not_seen),
             output);
    }
    bytes_ -= gathered_.front().commands.size();
    gathered_.pop_front();
  }
  for (Open& open : open_) {
    if (open.since <= oldest) {
      for (const RequestId id : open.requests) {
        answer(id, refusal(Status::unknown, why_away), output);
      }
      close(open);
    }
  }
  drop_closed();
  const auto refuse_reads = [&](const Reads& reads, const char* why) {
    for (std::size_t i = reads.done; i < reads.reads.size(); ++i) {
      answer_read(reads.reads[i], refusal(Status::unavailable, why), output);
    }
  };
  if (!reads_.reads.empty() && reads_.since <= oldest) {
    refuse_reads(std::exchange(reads_, {}), why_here);
  }
  if (asked_ && asked_->since <= oldest) {
    refuse_reads(*std::exchange(asked_, std::nullopt), why_away);
  }
  // A majority has confirmed these reads. Unless they are abandoned, the learner here is too slow.
  const char* const why_late =
      oldest == never ? why_away : "this replica has not caught up in time";
  for (; !answered_.empty() && answered_.front().since <= oldest; answered_.pop_front()) {
    refuse_reads(answered_.front(), why_late);
  }
}

// --- answers -------------------------------------------------------------------------------------

void ClientFrontend::on_replied(const Replied& done, RoleOutput& output) {
  if (is_of_another_boot({self_, done.boot, done.number})) {
    older_copy_ = true;
    return;
  }
  if (done.boot != boot_ || done.number < first_ || done.number - first_ >= open_.size()) {
    return;  // the frontend has given this batch up
  }
  Open& open = open_[done.number - first_];
  if (!open.message.empty() && !has_hash(batch_of(open.message), done.batch_hash)) {
    older_copy_ = true;  // another boot used this number for another batch
    return;
  }
  if (done.is_early) {
    has_gap_ = true;
  } else if (done.replies.empty()) {
    recover_lost_replies(open, output);
  } else {
    const std::size_t count = std::min(open.requests.size(), done.replies.size());
    for (std::size_t i = 0; i < count; ++i) {
      answer(open.requests[i], reply_after(open.took_effect, done.replies[i]), output);
    }
    close(open);
  }
  drop_closed();
}

bool ClientFrontend::is_of_another_boot(const BatchId& id) const {
  const std::uint64_t next = first_ + open_.size();
  return may_vote_ && (id.boot > boot_ || (id.boot == boot_ && id.number >= next));
}

/// The batch took effect, but its replies were not seen here. Commands with an origin are sent
/// again: they are not executed again, and the session remembers their replies.
void ClientFrontend::recover_lost_replies(Open& open, RoleOutput& output) {
  if (open.requests.empty()) {
    return;
  }
  const Bytes message = std::move(open.message);
  const std::vector<RequestId> requests = std::move(open.requests);
  bytes_ -= message.size();
  open_bytes_ -= message.size();
  open.message.clear();
  open.requests.clear();
  ByteView rest = batch_of(message);
  check(read_batch_id(rest).has_value());
  Command command;
  for (const RequestId id : requests) {
    check(read_command(rest, command));
    if (command.origin.client.empty()) {
      answer(id, refusal(Status::unknown, outcome_not_seen), output);
    } else {
      gather(now_, id, command, /*took_effect=*/true);
    }
  }
  check_at_ = std::min(check_at_, now_ + options_.resend_after);
}

void ClientFrontend::on_learner_reset(ByteView windows, RoleOutput& output) {
  BatchWindows batches;
  check(batches.decode(windows));
  if (is_of_another_boot(batches.newest(self_))) {
    older_copy_ = true;
    return;
  }
  for (std::size_t i = 0; i < open_.size(); ++i) {
    if (batches.taken({self_, boot_, first_ + i})) {
      recover_lost_replies(open_[i], output);
    }
  }
  drop_closed();
  applied_ = {};
  for (Reads& reads : answered_) {
    reads.handed = false;
  }
}

void ClientFrontend::close(Open& open) {
  bytes_ -= open.message.size();
  open_bytes_ -= open.message.size();
  open.message.clear();
  open.requests.clear();
}

/// A finished batch keeps its place until the batches before it are finished.
void ClientFrontend::drop_closed() {
  while (!open_.empty() && open_.front().requests.empty()) {
    open_.pop_front();
    ++first_;
  }
  has_gap_ = has_gap_ && !open_.empty();
}

void ClientFrontend::on_read_at(Instant now, const ReadAt& read_at, RoleOutput& output) {
  now_ = now;
  if (!asked_ || read_at.boot != boot_ || read_at.number != asked_->number) {
    return;
  }
  asked_->slot = read_at.slot;
  log_reads(wire::Event::read_grant, "from", output);
  answered_.push_back(*std::exchange(asked_, std::nullopt));
  pass_reads_to_learner(output);
}

void ClientFrontend::on_progress(Slot applied, RoleOutput& output) {
  applied_ = applied;
  pass_reads_to_learner(output);
}

/// When the leader's slot is applied, the state includes every write that was answered before the
/// ReadAsk.
void ClientFrontend::pass_reads_to_learner(RoleOutput& output) {
  for (Reads& reads : answered_) {
    if (reads.handed || reads.slot > applied_) {
      continue;
    }
    reads.handed = true;
    ReadNow now{.number = reads.number, .slot = reads.slot, .commands = {}};
    // The learner ends a little earlier, so that a group gets the replies that it has by then.
    now.deadline = reads.since + options_.command_timeout / 16 * 15;
    for (const Read& read : reads.reads) {
      now.commands.push_back(read.command);
      if (asks_for_view(read.command)) {
        now.viewers.push_back(read.request.value);
      }
    }
    output.send_before_sync(self_, pack(now));
  }
}

void ClientFrontend::on_read_done(const ReadDone& done, RoleOutput& output) {
  const auto found = std::ranges::find(answered_, done.number, &Reads::number);
  if (found == answered_.end() || done.first > found->done ||
      done.first + done.replies.size() > found->reads.size()) {
    return;  // these reads were answered in an earlier boot, or given up
  }
  has_open_slot_ = done.has_open_slot;
  // After a reset, the learner begins with the first read again.
  for (; found->done < done.first + done.replies.size(); ++found->done) {
    const Read& read = found->reads[found->done];
    const Reply& reply = done.replies[found->done - done.first];
    if (!asks_for_view(read.command) || reply.status == Status::unavailable) {
      answer_read(read, reply, output);
    }
  }
  if (found->done == found->reads.size()) {
    answered_.erase(found);
  }
}

}  // namespace kv::paxos
