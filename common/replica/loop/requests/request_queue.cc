#include "common/replica/loop/requests/request_queue.h"

#include <algorithm>
#include <iterator>

#include "common/kv/command_group.h"

namespace kv::host {
namespace {

using Action = Admission::Action;
using Reason = Admission::Reason;
using Kind = RequestFacts::Kind;

Kind kind_of(const WaitingRequest& request) {
  if (request.change) {
    return request.change->verb == MemberVerb::resign ? Kind::resignation : Kind::member_change;
  }
  if (request.command.verb == Verb::ping) {
    return Kind::ping;
  }
  return changes_something(request.command.verb) ? Kind::write : Kind::read;
}

/// True for every write except a script's commit.
bool is_plain_write(const WaitingRequest& request) {
  return kind_of(request) == Kind::write && request.command.verb != Verb::update;
}

}  // namespace

void RequestQueue::add(WaitingRequest&& request) {
  open_.add(request);
  if (is_starting(request.submitted) && kind_of(request) == Kind::write) {
    starts_until_ = std::min(starts_until_, request.submitted + options_.timeout / 2);
  }
  commands_ += commands_in(request.command);
  lanes_[arrived].push_back(std::move(request));
}

/// The protocol hands a command back in three cases. If the command was stamped while the
/// cluster's time was unknown, or was left over from a group, it only needs a new stamp. Otherwise
/// it is a read that found an expired item. Such a read becomes a write, which erases the item
/// before the client learns that the item is gone.
void RequestQueue::resubmit(RequestId id, Command&& command, Instant now) {
  if (command.stamp.now_ms > Stamp::time_unknown) {
    if (reads_one_key(command.verb)) {
      command.expected = command.verb == Verb::get ? "" : name_of(command.verb);
    }
    command.verb = reads_one_key(command.verb) ? Verb::expire : Verb::update;
    command.origin.client.clear();
  }
  ++commands_;
  lanes_[resubmitted].push_back({.command = std::move(command), .submitted = now, .id = id});
}

void RequestQueue::block_writes_behind(const WaitingRequest& request) {
  if (is_plain_write(request)) {
    awaited_ = request.id;
  }
}

void RequestQueue::serve(Instant now, HostFacts host, const OnLeave& on_leave) {
  std::size_t commands = 0;
  std::size_t bytes = 0;
  for (Lane lane = resubmitted; lane < lane_count;) {
    if (lanes_[lane].empty()) {
      lane = static_cast<Lane>(lane + 1);
      continue;
    }
    host.may_block_writes = may_block_writes();
    host.turn_is_full = commands >= options_.turn_requests_max || bytes >= options_.turn_bytes_max;
    const RequestFacts facts = facts_of_first(lane, now);
    const Admission admission = decide_admission(facts, host);
    lanes_[lane].front().has_waited_for_capacity |= awaits_capacity(facts.kind, admission.reason);
    if (admission.action == Action::split) {
      split_first(lane);
    } else if (admission.action != Action::wait) {
      WaitingRequest request = take_first(lane);
      if (admission.action == Action::deliver && lane != resubmitted) {
        commands += commands_in(request.command);
        bytes += request.bytes();
      }
      on_leave(request, admission);
    } else if (const Lane next = lane_after(lane, admission.reason); next != lane) {
      lanes_[next].push_back(std::move(lanes_[lane].front()));
      lanes_[lane].pop_front();
    } else {
      lane = static_cast<Lane>(lane + 1);
    }
  }
}

Instant RequestQueue::due(Instant now, HostFacts host) const {
  host.may_block_writes = may_block_writes();
  Instant due = never;
  for (Lane lane = resubmitted; lane < lane_count; lane = static_cast<Lane>(lane + 1)) {
    if (lanes_[lane].empty()) {
      continue;
    }
    const RequestFacts facts = facts_of_first(lane, now);
    const auto [action, reason] = decide_admission(facts, host);
    if (action != Action::wait || lane_after(lane, reason) != lane) {
      return now;
    }
    if (reason == Reason::host_is_starting) {
      due = std::min(due, starts_until_);
    } else if (awaits_capacity(facts.kind, reason)) {
      due = std::min(due, lanes_[lane].front().submitted + open_.window().wait_max());
    } else if (reason == Reason::key_is_blocked && !awaits_earlier_write()) {
      due = std::min(due, reservations_.free_at(lanes_[lane].front()));
    }
  }
  return due;
}

/// Returns the lane in which the first request of `lane` waits for this reason.
RequestQueue::Lane RequestQueue::lane_after(Lane lane, Reason wait) {
  switch (wait) {
    case Reason::host_is_starting:
      return std::min(lane, start);
    case Reason::founders_have_not_agreed:
      return std::min(lane, founders);
    case Reason::disk_is_behind:
      return std::min(lane, disk);
    case Reason::window_is_full:
      return std::min(lane, window);
    case Reason::key_is_blocked:
      return std::min(lane, blocked);
    default:  // the other reasons hold up all requests, so there is no lane for them
      return lane;
  }
}

RequestFacts RequestQueue::facts_of_first(Lane lane, Instant now) const {
  const WaitingRequest& request = lanes_[lane].front();
  return {.kind = kind_of(request),
          .is_group = is_group(request.command.verb),
          .is_answered = !open_.has(request.id),
          .is_late = request.submitted + options_.timeout <= now,
          .has_waited_long = request.submitted + open_.window().wait_max() <= now,
          .is_resubmitted = lane == resubmitted,
          .has_retry = open_.has_retry(request.command),
          .window_is_full =
              (lane > window && !lanes_[window].empty()) || open_.window().is_full_for(request),
          .is_blocked = is_blocked(request, lane, now)};
}

bool RequestQueue::is_blocked(const WaitingRequest& request, Lane lane, Instant now) const {
  if (!may_block_writes() || !is_plain_write(request)) {
    return false;
  }
  // A write whose keys are free may pass, unless it would overtake a blocked write.
  const bool would_overtake = lane != blocked && !lanes_[blocked].empty();
  return would_overtake || awaits_earlier_write() || reservations_.free_at(request) > now;
}

bool RequestQueue::may_block_writes() const {
  return !reservations_.empty() || !lanes_[blocked].empty() || awaits_earlier_write();
}

void RequestQueue::split_first(Lane lane) {
  std::deque<WaitingRequest>& requests = lanes_[lane];
  std::vector<WaitingRequest> singles = open_.split(requests.front());
  requests.pop_front();
  requests.insert(requests.begin(), std::make_move_iterator(singles.begin()),
                  std::make_move_iterator(singles.end()));
}

WaitingRequest RequestQueue::take_first(Lane lane) {
  WaitingRequest request = std::move(lanes_[lane].front());
  lanes_[lane].pop_front();
  commands_ -= commands_in(request.command);
  // The bytes of a resubmitted request were released at its first delivery.
  released_bytes_ += lane == resubmitted ? 0 : request.bytes();
  return request;
}

}  // namespace kv::host
