#include "common/replica/loop/open_requests.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/kv/command_group.h"
#include "common/kv/items/budget.h"
#include "common/kv/session_expiry.h"

namespace kv::host {
namespace {

bool needs_time(const Reply& reply) {
  return reply.status == Status::aborted && reply.reason == FailureReason::time_is_needed;
}

Command command_at(const Command& group, std::size_t index) {
  Command command;
  GroupReader reader{group, command};
  for (std::size_t i = 0; i <= index; ++i) {
    check(reader.next());
  }
  return command;
}

}  // namespace

void OpenRequests::add(WaitingRequest& request) {
  Kind kind = Kind::other;
  if (!request.change && request.command.verb != Verb::ping) {
    kind = changes_something(request.command.verb) ? Kind::write : Kind::read;
  }
  const auto [entry, is_new] = open_.try_emplace(request.id);
  check(is_new);
  Open& open = entry->second;
  open.done = std::move(request.done);
  open.kind = kind;
  open.requesters = std::move(request.requesters);
  open.deadline = request.submitted + timeout_;
  deadlines_.emplace_back(open.deadline, request.id);
  size_ += commands_in(request.command);
  if (request.change && request.change->verb == MemberVerb::resign) {
    resignation_ = request.id;
  }
}

std::vector<WaitingRequest> OpenRequests::split(const WaitingRequest& group) {
  std::vector<WaitingRequest> requests;
  auto open = open_.extract(group.id);
  check(!open.empty());
  for_each_command(group.command, [&](const Command& command) {
    Requester& requester = open.mapped().requesters.at(requests.size());
    open_single(open.mapped(), requester);
    requests.push_back({.command = command,
                        .submitted = group.submitted,
                        .id = requester.id,
                        .has_waited_for_capacity = group.has_waited_for_capacity});
  });
  return requests;
}

bool OpenRequests::has_retry(const Command& group) const {
  bool found = false;
  if (group.verb == Verb::write_group && !group.origin.client.empty()) {
    for_each_command(group, [&](const Command& each) {
      found = found || delivered_writes_.has_recently(each.origin);
    });
  }
  return found;
}

/// Opens a request for one command of a group. The caller must already have removed the group from
/// `open_`.
OpenRequests::Open& OpenRequests::open_single(const Open& group, Requester& requester) {
  const auto later = std::ranges::upper_bound(deadlines_, group.deadline, {},
                                              &std::pair<Instant, RequestId>::first);
  deadlines_.emplace(later, group.deadline, requester.id);
  const auto [entry, is_new] = open_.try_emplace(requester.id);
  check(is_new);
  entry->second = {.done = std::move(requester.done),
                   .kind = group.kind,
                   .delivered = group.delivered,
                   .began_in_outage = group.began_in_outage,
                   .deadline = group.deadline};
  return entry->second;
}

const std::string& OpenRequests::reason_of(const Outage& outage, Kind kind) {
  return kind == Kind::read && outage.why_for_reads ? *outage.why_for_reads : *outage.why;
}

void OpenRequests::refuse_in_outage(const WaitingRequest& request) {
  refuse(request, reason_of(outage_, open_.at(request.id).kind));
}

void OpenRequests::refuse_as_late(const WaitingRequest& request) {
  const Outage outage = environment_.outage();
  const Kind kind = open_.at(request.id).kind;
  refuse(request, why_too_busy + (outage.why ? "; " + reason_of(outage, kind) : ""));
}

void OpenRequests::refuse_for_overload(const WaitingRequest& write) {
  if (window_.is_stalled()) {
    return refuse_as_late(write);
  }
  const std::size_t failed_before = failed_writes_;
  refuse(write, why_overloaded);
  // Don't count this refusal as a failure: other writes succeed, so the replica is healthy.
  failed_writes_ = failed_before;
  writes_overloaded_ += commands_in(write.command);
}

void OpenRequests::refuse(const WaitingRequest& request, const std::string& why) {
  const Origin& origin = request.command.origin;
  // The commands of a group with operation IDs may need different answers, because only some may be
  // retries of delivered writes. So refuse each command separately.
  if (is_group(request.command.verb) && !origin.client.empty()) {
    for (const WaitingRequest& single : split(request)) {
      refuse(single, why);
    }
    return;
  }
  const auto found = open_.find(request.id);
  check(found != open_.end());
  const bool may_be_done = found->second.kind == Kind::write && delivered_writes_.may_have(origin);
  finish(found, {.status = may_be_done ? Status::unknown : Status::unavailable, .why = why});
}

void OpenRequests::mark_delivered(const WaitingRequest& request, Instant now) {
  Open& open = open_.at(request.id);
  if (open.kind == Kind::write && !open.delivered) {
    open.in_window = window_.enter(request);
  }
  // Without a new timeout, a write that has waited could enter the protocol just before its
  // deadline, and end as `unknown`. So its answer can take twice the timeout.
  if (request.has_waited_for_capacity) {
    open.deadline = now + timeout_;
    deadlines_.emplace_back(open.deadline, request.id);
  }
  if (open.kind == Kind::write && !request.command.origin.client.empty()) {
    for_each_command(request.command,
                     [this](const Command& each) { delivered_writes_.add(each.origin); });
  }
  open.delivered = true;
  open.began_in_outage = outage_.why.has_value();
}

void OpenRequests::keep_for_resubmission(RequestId id, Command&& command) {
  const bool reads = reads_one_key(command.verb) || command.verb == Verb::view;
  if (command.stamp.now_ms == Stamp::time_unknown || command.verb == Verb::read_group ||
      (reads && command.stamp.now_ms != 0)) {
    if (const auto found = open_.find(id); found != open_.end()) {
      found->second.command = std::move(command);
    }
  }
}

void OpenRequests::answer(RequestId id, const Reply& reply) {
  const auto found = open_.find(id);
  if (found == open_.end()) {
    return;
  }
  Open& open = found->second;
  if (needs_time(reply) && open.command && open.requesters.empty()) {
    // The Replica needs the cluster's time for this command, so the command is submitted again. If
    // it is a write with an operation ID, another attempt of it may still be in flight. Remember
    // that, because a later failure must then be reported as `unknown`.
    open.is_repeated = open.kind == Kind::read || !open.command->origin.client.empty();
    return on_return_(id, *std::exchange(open.command, std::nullopt));
  }
  std::optional<Reply> changed = with_outage_reason(open, reply);
  if (reply.status >= Status::aborted && (open.is_repeated || needs_time(reply))) [[unlikely]] {
    changed = changed.value_or(reply);
    const bool may_be_done = open.is_repeated && open.kind == Kind::write;
    changed->status = may_be_done ? Status::unknown : Status::unavailable;
  }
  // The answers of many clients would pile up before their connections could see them.
  if (open.kind != Kind::other && commands::Budget::memory.is_short_for(reply.value.size()))
      [[unlikely]] {
    changed = Reply{.status = open.kind == Kind::read ? Status::unavailable : Status::unknown,
                    .why = "the server lacks the memory for so long an answer"};
  }
  finish(found, changed ? *changed : reply);
}

void OpenRequests::finish(Table::iterator request, const Reply& reply) {
  auto open = open_.extract(request);
  if (open.mapped().kind == Kind::write) {
    window_.leave(open.mapped().in_window, reply.status < Status::aborted);
    failed_writes_ = reply.status >= Status::aborted ? failed_writes_ + 1 : 0;
  }
  if (open.mapped().requesters.empty()) {
    send_answer(open.key(), reply, open.mapped().done);
  } else {
    finish_group(open.mapped(), reply);
    free_if_long(grouped_reply_);
  }
}

void OpenRequests::finish_group(Open& group, const Reply& reply) {
  ByteView replies = reply.value;
  Reply& own = grouped_reply_;
  for (std::size_t i = 0; i < group.requesters.size(); ++i) {
    Requester& requester = group.requesters[i];
    if (reply.status != Status::ok) {
      send_answer(requester.id, reply, requester.done);
    } else if (replies.empty() && i > 0 && group.kind == Kind::read && group.command) {
      return resubmit_reads(group, i);
    } else if (!take_reply(replies, own)) {
      replies = {};
      send_answer(requester.id,
                  {.status = Status::unknown,
                   .why = "the reply to this command could not be decoded, so its outcome is "
                          "unknown: check whether the command took effect before you repeat it"},
                  requester.done);
    } else if (own.status < Status::aborted) [[likely]] {
      send_answer(requester.id, own, requester.done);
    } else {
      // Treat the failed command like a request that was never in a group: resubmit it, or add the
      // outage's reason.
      Open& open = open_single(group, requester);
      if (group.command) {
        open.command = command_at(*group.command, i);
      }
      answer(requester.id, reply_after(reply.reason == FailureReason::expired_at_repeat, own));
    }
  }
}

/// The group's reply has reached its limit of bytes before the read with the index `first`.
void OpenRequests::resubmit_reads(Open& group, std::size_t first) {
  std::size_t index = 0;
  for_each_command(*group.command, [&](const Command& each) {
    if (index++ >= first) {
      Requester& requester = group.requesters[index - 1];
      open_single(group, requester).delivered = false;
      Command read = each;
      read.stamp = {};
      on_return_(requester.id, std::move(read));
    }
  });
}

void OpenRequests::send_answer(RequestId id, const Reply& reply, const Service::Done& done) {
  check(size_ > 0);  // each request is answered once
  --size_;
  ++answered_;
  environment_.answer(id, reply, done);
}

/// Returns `reply` with the outage's reason added. Returns nothing unless a read or write has
/// failed while replicas are missing.
std::optional<Reply> OpenRequests::with_outage_reason(const Open& request,
                                                      const Reply& reply) const {
  const bool failed = reply.status == Status::aborted || reply.status == Status::unavailable ||
                      reply.status == Status::unknown;
  if (!failed || request.kind == Kind::other) {
    return std::nullopt;
  }
  const Outage outage = environment_.outage();
  if (!outage.why) {
    return std::nullopt;
  }
  // A client retries at once after `aborted`, which is useless during an outage. So answer
  // `unavailable` instead.
  const bool retry_is_useless = request.began_in_outage && reply.status == Status::aborted;
  // A decoder knows a longer sentence only if it is about a session, so other codes end here.
  return Reply{.status = retry_is_useless ? Status::unavailable : reply.status,
               .why = reply.why + "; " + reason_of(outage, request.kind),
               .reason = is_expiry(reply.reason) ? reply.reason : FailureReason::other};
}

void OpenRequests::abandon_resignation() {
  if (resignation_) {
    answer(*std::exchange(resignation_, std::nullopt),
           {.status = Status::unknown, .why = "this replica is stopping"});
  }
}

void OpenRequests::check_outage(std::optional<std::string_view> refusal) {
  outage_ = !open_.empty() && environment_.may_be_in_outage() ? environment_.outage() : Outage{};
  if (refusal) {
    outage_ = {.why = std::string{*refusal}, .refuses = true};
  }
  if (!outage_.refuses) {
    return;
  }
  for (const auto& [deadline, id] : deadlines_) {
    const auto found = open_.find(id);
    if (found != open_.end() && found->second.delivered && found->second.kind != Kind::other) {
      // The protocol may still execute a write, so a write gets `unknown`.
      const bool writes = found->second.kind == Kind::write;
      finish(found, {.status = writes ? Status::unknown : Status::unavailable,
                     .why = reason_of(outage_, found->second.kind)});
    }
  }
}

void OpenRequests::expire(Instant now) {
  for (; !deadlines_.empty(); deadlines_.pop_front()) {
    const auto& [deadline, id] = deadlines_.front();
    const auto found = open_.find(id);
    // Skip the entry if the request is answered, or has a later deadline by now.
    if (found == open_.end() || found->second.deadline > deadline) {
      continue;
    }
    if (deadline > now) {
      return;
    }
    const bool delivered = found->second.delivered;
    answer(id, {.status = delivered ? Status::unknown : Status::unavailable,
                .why = delivered ? "no answer in time" : why_too_busy});
  }
}

}  // namespace kv::host
