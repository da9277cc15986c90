#include "common/client/failover.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "common/client/wording.h"
#include "common/core/check.h"
#include "common/kv/session_expiry.h"
#include "common/wire/logfmt.h"

namespace kv::client {
namespace {

/// With a smaller part of the timeout left, one more attempt would only end as unknown.
constexpr int timeout_parts = 10;

/// Whether another server would do no better.
bool is_settled(const CallResult& result) {
  if (result.outcome != Outcome::answered) {
    return result.outcome == Outcome::not_sent && result.obstacle == Obstacle::request;
  }
  if (is_session_expired(result.reply)) {
    return true;
  }
  // A full store still has the client's keys, and serves reads and deletes.
  return result.reply.status == Status::unavailable
             ? result.reply.reason == FailureReason::store_is_full
             : result.reply.status != Status::unknown;
}

/// A server's own reason says the most, a closed port the least.
int weight_of(const CallResult& failure) {
  if (failure.outcome == Outcome::answered) {
    return 2;
  }
  return failure.obstacle == Obstacle::no_listener ? 0 : 1;
}

std::string failure_text(const CallResult& failure) {
  return failure.outcome == Outcome::answered ? answer_text(Verb::put, failure.reply) : failure.why;
}

}  // namespace

/// One operation's way through the list.
struct Failover::Round {
  Instant deadline;
  bool at_last_server = false;
  std::optional<CallResult> failure = {};  // the weightiest one that changed nothing
  std::optional<CallResult> doubt = {};    // the first attempt that may have executed the write
  std::string memory = {};                 // of the server that got the write; empty: unknown

  void record(CallResult result, bool is_write) {
    if (is_write && !doubt && certainty_of(result) == Certainty::unknown) {
      doubt = std::move(result);
    } else if (!failure || weight_of(result) > weight_of(*failure)) {
      failure = std::move(result);
    }
  }

  CallResult verdict() const {
    CallResult result = doubt.value_or(failure.value_or(CallResult{}));
    if (doubt && failure && failure->outcome == Outcome::answered) {
      result.advice = "Another server said: " + failure_text(*failure);
    } else if (result.outcome == Outcome::not_sent) {
      result.why = "no server of the list serves; " + result.why;
    }
    return result;
  }
};

Failover::Failover(std::vector<std::unique_ptr<Transport>> servers, Options options,
                   EventSink& events)
    : servers_(std::move(servers)), options_(std::move(options)), events_(events) {
  check(!servers_.empty());
}

CallResult Failover::call(const Command& command, Duration timeout) {
  const Instant begin = options_.now();
  for (;;) {
    CallResult result = go_round(command, begin + timeout, timeout);
    if (result.obstacle != Obstacle::no_listener || !options_.pause || should_end() ||
        options_.now() + round_pause >= begin + start_wait(timeout)) {
      return result;
    }
    options_.pause(round_pause);
  }
}

CallResult Failover::go_round(const Command& command, Instant deadline, Duration timeout) {
  const bool is_write = changes_something(command.verb);
  Round round{.deadline = deadline};
  for (std::size_t tried = 1; tried <= servers_.size(); ++tried) {
    round.at_last_server = tried == servers_.size();
    const Instant begin = options_.now();
    CallResult result = ask_current(command, round);
    const Instant end = options_.now();
    if (is_settled(result) && holds_for_operation(certainty_of(result), round.doubt.has_value())) {
      if (result.outcome == Outcome::answered) {
        heard_at_ = end;
        announce_move();
      }
      return result;
    }
    leave_current(result);
    const bool may_be_repeated = is_write && result.copies_under_way;
    // The next server would be as slow to refuse, and a certain answer would become unknown.
    const bool refused_slowly =
        is_write && result.outcome == Outcome::answered && end - begin > deadline - end;
    round.record(std::move(result), is_write);
    if (may_be_repeated || refused_slowly || (round.doubt && round.memory.empty()) ||
        deadline - end < timeout / timeout_parts || should_end()) {
      break;
    }
  }
  return round.verdict();
}

CallResult Failover::ask_current(const Command& command, Round& round) {
  const Duration ping_timeout =
      round.at_last_server ? time_left(round) : std::min(time_left(round) / 2, ping_timeout_max);
  if (command.verb == Verb::ping) {
    return servers_[current_]->try_call(command, ping_timeout);
  }
  if (heard_at_ && options_.now() - *heard_at_ <= silence_trusted_max) {
    return send_operation(command, round);
  }
  if (auto failure = failure_of_ping(command, ping_timeout)) {
    return *std::move(failure);
  }
  CallResult result = send_operation(command, round);
  if (result.outcome == Outcome::timed_out) {
    result.advice = servers_[current_]->server() +
                    " answered a PING, so it may wait for a peer or its disk: see its log";
  }
  return result;
}

CallResult Failover::send_operation(const Command& command, Round& round) {
  Transport& server = *servers_[current_];
  const Duration left = time_left(round);
  if (!changes_something(command.verb)) {
    return server.try_call(command, round.at_last_server ? left : left / 2);
  }
  const std::string memory = server.memory();
  if (round.doubt && memory != round.memory) {
    return not_sent(server.server() + " is another store", Obstacle::server, {});
  }
  CallResult result = server.try_call(command, left);
  round.memory = server.memory() == memory ? memory : "";  // it may have restarted meanwhile
  return result;
}

/// Nothing if the current server answers at all. The operation itself will bring its reason.
std::optional<CallResult> Failover::failure_of_ping(const Command& command, Duration timeout) {
  constexpr std::string_view suffix = "-ping";
  Command ping;
  ping.verb = Verb::ping;
  ping.origin.client = command.origin.client.substr(0, origin_part_bytes_max - suffix.size());
  ping.origin.client += suffix;
  ping.origin.sequence = ++pings_;
  CallResult result = servers_[current_]->try_call(ping, timeout);
  if (result.outcome == Outcome::answered) {
    return std::nullopt;
  }
  const bool refused = result.obstacle == Obstacle::no_listener;
  return not_sent(std::move(result.why), refused ? Obstacle::no_listener : Obstacle::server,
                  std::move(result.advice));
}

/// Half of it is still above zero.
Duration Failover::time_left(const Round& round) const {
  return std::max(round.deadline - options_.now(), Duration{2});
}

void Failover::leave_current(const CallResult& failure) {
  if (current_ == announced_) {
    why_left_ = failure_text(failure) + (failure.advice.empty() ? "" : ". " + failure.advice);
  }
  current_ = (current_ + 1) % servers_.size();
  heard_at_.reset();
}

void Failover::announce_move() {
  if (current_ == announced_) {
    return;
  }
  const std::string from = servers_[std::exchange(announced_, current_)]->server();
  const std::string to = servers_[current_]->server();
  events_.event(Level::warn, wire::LogFields{}
                                 .add(wire::Event::moved)
                                 .add("from", from)
                                 .add("to", to)
                                 .add("why", why_left_)
                                 .text());
  events_.report("moved from " + from + " to " + to + ": " + why_left_);
}

}  // namespace kv::client
