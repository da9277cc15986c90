#include "common/host_core/open_requests.h"

#include <algorithm>
#include <iterator>

#include "common/core/check.h"
#include "common/kv/command_bytes.h"

namespace kv::host {

void OpenRequests::add(WaitingRequest& request) {
  Kind kind = Kind::other;
  if (!request.change && request.command.verb != Verb::ping) {
    kind = changes_something(request.command.verb) ? Kind::write : Kind::read;
  }
  check(open_.emplace(request.id, Open{.done = std::move(request.done), .kind = kind}).second);
  deadlines_.emplace_back(request.submitted + timeout_, request.id);
}

bool OpenRequests::admit(const WaitingRequest& request) {
  const auto found = open_.find(request.id);
  if (found == open_.end()) {
    return false;  // its time is over
  }
  Open& open = found->second;
  const Origin& origin = request.command.origin;
  if (outage_.refuses && open.kind != Kind::other) {
    // A retry of a write that the protocol once had may be in the log, or even be done.
    const bool may_be_done = open.kind == Kind::write && given_writes_.may_have(origin);
    finish(found,
           {.status = may_be_done ? Status::unknown : Status::unavailable, .why = outage_.why});
    return false;
  }
  if (open.kind == Kind::write) {
    given_writes_.add(origin);
  }
  open.given = true;
  open.began_in_outage = !outage_.why.empty();
  return true;
}

void OpenRequests::keep(RequestId id, Command&& command) {
  const bool reads = command.verb == Verb::get || command.verb == Verb::view;
  if (command.stamp.now_ms == Stamp::time_unknown || (reads && command.stamp.now_ms != 0)) {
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
  const bool needs_time = reply.status == Status::aborted && reply.why == why_time_is_needed;
  if (needs_time && open.command) {
    // Another copy of a write with an ID may still be under way.
    open.is_repeated = open.kind == Kind::read || !open.command->origin.client.empty();
    returned_.emplace_back(id, *std::exchange(open.command, std::nullopt));
    return;
  }
  std::optional<Reply> changed = explained(open, reply);
  if (reply.status >= Status::aborted && (open.is_repeated || needs_time)) [[unlikely]] {
    changed = changed.value_or(reply);
    const bool may_be_done = open.is_repeated && open.kind == Kind::write;
    changed->status = may_be_done ? Status::unknown : Status::unavailable;
  }
  finish(found, changed ? *changed : reply);
}

void OpenRequests::finish(Table::iterator request, const Reply& reply) {
  const RequestId id = request->first;
  const Service::Done done = std::move(request->second.done);
  open_.erase(request);
  ++answered_;
  driver_.answer(id, reply, done);
}

/// The protocol's own refusal, with the missing replicas added. Nothing if none is missing.
std::optional<Reply> OpenRequests::explained(const Open& request, const Reply& reply) const {
  const bool failed = reply.status == Status::aborted || reply.status == Status::unavailable ||
                      reply.status == Status::unknown;
  if (!failed || request.kind == Kind::other) {
    return std::nullopt;
  }
  const Outage outage = driver_.outage();
  if (outage.why.empty()) {
    return std::nullopt;
  }
  // `aborted` invites a retry at once, which would be in vain.
  const bool in_vain = request.began_in_outage && reply.status == Status::aborted;
  return Reply{.status = in_vain ? Status::unavailable : reply.status,
               .why = reply.why + "; " + outage.why};
}

void OpenRequests::release_early(std::deque<WaitingRequest>& waiting) {
  std::ranges::move(waiting, std::back_inserter(early_));
  waiting = std::exchange(early_, {});
}

std::size_t OpenRequests::expire_early(Instant now) {
  std::size_t bytes = 0;
  for (; !early_.empty() && early_.front().submitted + timeout_ <= now; early_.pop_front()) {
    bytes += bytes_of(early_.front().command);
    answer(early_.front().id,
           {.status = Status::unavailable, .why = "the founders have not agreed yet"});
  }
  return bytes;
}

void OpenRequests::look_at_outage() {
  outage_ = !open_.empty() && driver_.may_be_in_outage() ? driver_.outage() : Outage{};
  if (!outage_.refuses) {
    return;
  }
  for (const auto& [deadline, id] : deadlines_) {
    const auto found = open_.find(id);
    if (found != open_.end() && found->second.given && found->second.kind != Kind::other) {
      const bool writes = found->second.kind == Kind::write;  // the protocol may still execute it
      finish(found, {.status = writes ? Status::unknown : Status::unavailable, .why = outage_.why});
    }
  }
}

void OpenRequests::expire(Instant now) {
  for (; !deadlines_.empty(); deadlines_.pop_front()) {
    const auto& [deadline, id] = deadlines_.front();
    const auto found = open_.find(id);
    if (found == open_.end()) {
      continue;
    }
    if (deadline > now) {
      return;
    }
    const bool given = found->second.given;
    answer(id, {.status = given ? Status::unknown : Status::unavailable,
                .why = given ? "no answer in time" : "this replica is too busy"});
  }
}

}  // namespace kv::host
