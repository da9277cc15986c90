// The console's connection to a server: one operation at a time. The outcome says what is certain.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "common/client/certainty.h"
#include "common/core/level.h"
#include "common/core/time.h"
#include "common/kv/command.h"

namespace kv::client {

/// The outcome of an operation. After `not_sent` it was certainly not executed. After `timed_out`
/// and `lost` a write may have been executed, or may still be, or may never be.
enum class Outcome : std::uint8_t {
  answered,   // `reply` is from the server
  timed_out,  // it was sent, but no answer came in time
  lost,       // it was sent, but the connection ended before the answer
  not_sent,   // it was not sent completely
};

/// What kept an operation from being sent.
enum class Obstacle : std::uint8_t {
  request,      // the request itself, so no other server would get it
  no_listener,  // the machine refused: no program has this port
  server,       // anything else about this server or the way to it
};

struct CallResult {
  Outcome outcome = Outcome::not_sent;
  Reply reply;                            // answered
  std::string why;                        // if not answered: the reason, in one line
  Obstacle obstacle = Obstacle::request;  // not_sent
  std::string advice = {};                // for people: see advice.h
  bool copies_under_way = false;  // answered: it was sent repeatedly, and a copy may still arrive
  bool sent_twice = false;        // answered: an earlier attempt may have been executed

  bool operator==(const CallResult&) const = default;
};

inline CallResult not_sent(std::string why) {
  return {.outcome = Outcome::not_sent, .reply = {}, .why = std::move(why)};
}

inline CallResult not_sent(std::string why, Obstacle obstacle, std::string advice) {
  CallResult result = not_sent(std::move(why));
  result.obstacle = obstacle;
  result.advice = std::move(advice);
  return result;
}

inline Certainty certainty_of(const CallResult& result) {
  if (result.outcome == Outcome::answered) {
    return certainty_of(result.reply.status);
  }
  return result.outcome == Outcome::not_sent ? Certainty::not_executed : Certainty::unknown;
}

/// For the answer to an operation that was sent more than once: a refused write becomes unknown.
inline void mark_sent_twice(Verb verb, CallResult& result) {
  result.sent_twice = true;
  if (changes_something(verb) && !holds_for_operation(certainty_of(result), /*in_doubt=*/true)) {
    result.reply.status = Status::unknown;
  }
}

/// How long an operation waits for a server to start. People hear of it before the timeout.
inline Duration start_wait(Duration timeout) {
  constexpr Duration margin_max = std::chrono::milliseconds{500};
  return timeout - std::min(timeout / 4, margin_max);
}

/// Receives a client's log lines. `fields` are in logfmt; the sink adds the time.
class EventSink {
 public:
  EventSink() = default;
  EventSink(const EventSink&) = delete;
  EventSink& operator=(const EventSink&) = delete;
  virtual ~EventSink() = default;

  virtual void event(Level level, std::string_view fields) = 0;

  /// One line for people, without its line end, while an operation runs.
  virtual void report(std::string_view /*text*/) {}
};

class Transport {
 public:
  Transport() = default;
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;
  virtual ~Transport() = default;

  /// Sends `command` and waits for its answer for `timeout` at most, with connecting, resending and
  /// reconnecting included. Each call needs a different origin. Other messages that arrive are
  /// logged and ignored.
  virtual CallResult call(const Command& command, Duration timeout) = 0;

  /// The same for a caller that knows other servers: it does not wait for this one to start.
  virtual CallResult try_call(const Command& command, Duration timeout) {
    return call(command, timeout);
  }

  /// The name of the memory in which the server last said that it remembers operations. Servers
  /// with the same one execute an operation once. Empty: unknown.
  virtual std::string memory() const { return {}; }

  /// The server and the protocol, for people: "tcp localhost:1111".
  virtual std::string server() const = 0;
};

}  // namespace kv::client
