#include "phase3_2pc/requests/forwards.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/kv/command_bytes.h"
#include "common/kv/session_expiry.h"
#include "common/replica/members/member_rules.h"
#include "common/wire/hop_fields.h"
#include "common/wire/log_events.h"
#include "phase3_2pc/requests/denials.h"

namespace kv::two_phase {
namespace {

void erase_copy(auto& numbers, std::uint64_t number) {
  numbers.erase(std::remove(numbers.begin(), numbers.end(), number), numbers.end());
}

}  // namespace

void Forwards::forward(Instant now, RequestId id, const Command& command, NodeId to, Effects& out) {
  if (waiting_.size() >= options_.forwards_max) {
    out.answers.push_back({id, {Status::unavailable, {}, "too many updates wait for their home"}});
    return;
  }
  const auto [entry, fresh] = waiting_.try_emplace(id);
  check(fresh);
  Waiting& waiting = entry->second;
  waiting.id = id;
  waiting.forward.command = command;
  waiting.to = to;
  waiting.began = now;
  waiting.deadline = now + options_.forward_timeout;
  waiting_bytes_ += bytes_of(command);
  if (ready_.contains(to)) {
    send_copy(now, waiting);
  }
  if (options_.log_level <= Level::debug) {
    out.notes.push_back(
        {Level::debug, wire::hop_fields(wire::Event::forwarded, command, "to", to)});
  }
  dues_.push_back({now + options_.forward_again_after, id});
}

void Forwards::send_copy(Instant now, Waiting& waiting) {
  waiting.sent_at = now;
  ++waiting.copies_sent;
  const std::uint64_t number = ++last_number_;
  copies_.emplace_hint(copies_.end(), number, waiting.id);
  waiting.copies.push_back(number);
  waiting.forward.number = number;
  waiting.forward.oldest = copies_.begin()->first;
  waiting.forward.to_boot = boots_[waiting.to];
  outbox_.forward(waiting.to, waiting.forward);
}

void Forwards::on_reply(Instant now, NodeId from, const ForwardReply& reply, Effects& out) {
  const auto copy = copies_.find(reply.number);
  if (copy == copies_.end()) {
    return;
  }
  Waiting& waiting = waiting_.at(copy->second);
  if (waiting.to != from) {
    return;
  }
  if (options_.log_level <= Level::debug) {
    out.notes.push_back({Level::debug, wire::hop_fields(wire::Event::forward_reply,
                                                        waiting.forward.command, "from", from)});
  }
  if (!reply.taken && std::ranges::contains(waiting.promised, reply.number)) {
    return;  // a later boot ignored a repeated message; an earlier one accepted it
  }
  // The status is about one copy only. If the client used its ID twice, the home can execute one
  // copy and refuse the next as a bad request.
  if (reply.taken && !says_not_done(reply.reply.status)) {
    return end(waiting.id, reply.reply, out);
  }
  waiting.home_restarted = waiting.home_restarted || !reply.taken;
  erase_copy(waiting.copies, reply.number);
  erase_copy(waiting.promised, reply.number);
  copies_.erase(copy);
  if (!waiting.copies.empty()) {
    return;  // another copy may still be executed
  }
  if (reply.taken) {
    const Status status = waiting.home_restarted ? Status::unknown : reply.reply.status;
    return end(waiting.id, {status, {}, reply.reply.why, reply.reply.reason}, out);
  }
  send_copy(now, waiting);  // by now the receiver's boot is known
}

void Forwards::end(RequestId id, Reply reply, Effects& out) {
  const auto found = waiting_.find(id);
  for (const std::uint64_t number : found->second.copies) {
    copies_.erase(number);
  }
  waiting_bytes_ -= bytes_of(found->second.forward.command);
  out.answers.push_back({id, reply_after(found->second.copies_sent > 1, std::move(reply))});
  waiting_.erase(found);
}

bool Forwards::promise(const Asker& asker) {
  if (asker.node != self_) {
    return true;
  }
  const auto copy = copies_.find(asker.number);
  if (asker.boot != boot_ || copy == copies_.end()) {
    return false;
  }
  if (Numbers& promised = waiting_.at(copy->second).promised;
      !std::ranges::contains(promised, asker.number)) {
    promised.push_back(asker.number);
  }
  return true;
}

void Forwards::on_outcome(const Asker& asker, bool commit, Reply reply, Effects& out) {
  const auto copy = copies_.find(asker.number);
  if (asker.node != self_ || asker.boot != boot_ || copy == copies_.end()) {
    return;
  }
  if (commit) {
    return end(copy->second, std::move(reply), out);
  }
  erase_copy(waiting_.at(copy->second).promised, asker.number);  // its home may retry
}

/// The update is certainly not done only if no copy can still be executed.
Status Forwards::status_if_given_up(const Waiting& waiting) {
  return waiting.copies.empty() ? Status::unavailable : Status::unknown;
}

bool Forwards::accept(NodeId from, std::uint64_t from_boot, std::uint64_t boot,
                      const Forward& forward) {
  Seen& seen = seen_[from];
  if (from_boot < seen.boot) {
    return false;
  }
  if (from_boot > seen.boot) {
    seen = {.boot = from_boot, .oldest = 0, .numbers = {}};
  }
  std::deque<std::uint64_t>& numbers = seen.numbers;
  const bool is_newest = numbers.empty() || numbers.back() < forward.number;
  if (forward.number < seen.oldest ||
      (!is_newest && std::ranges::binary_search(numbers, forward.number))) {
    return false;
  }
  if (forward.to_boot != boot) {
    outbox_.reply(from,
                  {.to_boot = from_boot, .number = forward.number, .taken = false, .reply = {}});
    return false;
  }
  seen.oldest = std::max(seen.oldest, forward.oldest);
  while (!numbers.empty() && numbers.front() < seen.oldest) {
    numbers.pop_front();
  }
  if (is_newest) {
    numbers.push_back(forward.number);
  } else {
    numbers.insert(std::ranges::lower_bound(numbers, forward.number), forward.number);
  }
  return true;
}

void Forwards::on_header(NodeId from, const Header& header) {
  std::uint64_t& boot = boots_[from];
  boot = std::max(boot, header.boot);
}

void Forwards::set_home_ready(Instant now, NodeId home, bool is_ready) {
  if (!is_ready) {
    ready_.erase(home);
  } else if (ready_.insert(home).second) {
    for (const Due& due : dues_) {
      const auto found = waiting_.find(due.id);
      if (found != waiting_.end() && found->second.to == home && found->second.copies.empty()) {
        send_copy(now, found->second);
      }
    }
  }
}

void Forwards::drop_homes(const std::vector<NodeId>& left, Effects& out) {
  for (const NodeId node : left) {
    ready_.erase(node);
  }
  std::vector<Answer> dropped;
  for (const auto& [id, waiting] : waiting_) {
    if (std::ranges::contains(left, waiting.to)) {
      const std::string why = node_text(waiting.to) + ", the key's coordinator, was removed";
      dropped.push_back({id, {status_if_given_up(waiting), {}, why}});
    }
  }
  std::ranges::sort(dropped, {}, &Answer::request);
  for (Answer& answer : dropped) {
    end(answer.request, std::move(answer.reply), out);
  }
}

void Forwards::tick(Instant now, Effects& out) {
  // One for the update and its reply, one for the votes, and one for the acknowledgements.
  constexpr int round_trips_per_reply = 3;
  for (Answer& orphan : std::exchange(orphans_, {})) {
    out.answers.push_back(std::move(orphan));
  }
  // The timer of an answered update is removed early, so that it causes no wake-up.
  while (!dues_.empty() && (dues_.front().at <= now || !waiting_.contains(dues_.front().id))) {
    const RequestId id = dues_.front().id;
    dues_.pop_front();
    const auto found = waiting_.find(id);
    if (found == waiting_.end()) {
      continue;
    }
    Waiting& waiting = found->second;
    if (outbox_.is_delayed(now, waiting.to, waiting.began, options_.silence)) {
      // The update or its Prepare is still under way, and the votes come after that.
      const Duration rest = options_.forward_timeout - options_.silence;
      waiting.deadline = std::max(waiting.deadline, now + rest);
    }
    if (outbox_.slack().passed(now) >= waiting.deadline) {
      const std::string why = node_text(waiting.to) + ", the key's coordinator, does not answer";
      end(id, {status_if_given_up(waiting), {}, why}, out);
      continue;
    }
    const Duration reply_delay =
        round_trips_per_reply * outbox_.slack().answer_delay() + options_.resend_after;
    const bool may_be_lost = !waiting.forward.command.origin.client.empty() &&
                             ready_.contains(waiting.to) && now - waiting.sent_at >= reply_delay;
    if (may_be_lost && outbox_.may_repeat(now, waiting.to, waiting.sent_at, waiting_bytes_)) {
      send_copy(now, waiting);
    }
    dues_.push_back({now + options_.forward_again_after, id});
  }
}

Instant Forwards::wake_at() const {
  if (!orphans_.empty()) {
    return Instant{};
  }
  return dues_.empty() ? never : dues_.front().at;
}

void Forwards::die() {
  for (const auto& [id, waiting] : waiting_) {
    orphans_.push_back({id, {status_if_given_up(waiting), {}, "the coordinator crashed"}});
  }
  std::ranges::sort(orphans_, {}, &Answer::request);
  boot_ = 0;
  waiting_.clear();
  waiting_bytes_ = 0;
  copies_.clear();
  dues_.clear();
  seen_.clear();
}

}  // namespace kv::two_phase
