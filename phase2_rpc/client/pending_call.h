// A call from its start to its result, through all its attempts, and the queue in which it waits.
#pragma once

#include <atomic>
#include <list>
#include <memory>
#include <string_view>
#include <utility>

#include "common/core/check.h"
#include "phase2_rpc/callbacks.h"
#include "phase2_rpc/client/rpc_client.h"

namespace kv::rpc {

inline constexpr const char* why_client_closes = "the client is closing";

inline CallResult timeout_not_positive() {
  return failure(Code::deadline_exceeded, Executed::no, "the call's timeout is zero or negative");
}

inline CallResult too_many_waiting() {
  return failure(Code::resource_exhausted, Executed::no, "too many calls or bytes wait to be sent");
}

/// Gives the user's callback its result, unless the callback is empty.
inline void deliver_result(const Done& done, CallResult&& result) {
  if (done) {
    run_callback("the callback of a call", [&] { done(std::move(result)); });
  }
}

struct PendingCall {
  PendingCall(ClientStub& its_stub, Request&& its_request)
      : stub(its_stub), request(std::move(its_request)) {}

  /// Prepares a new or recycled object for its first attempt.
  void begin(Instant now, Duration timeout, Done&& its_done, const BackOff::Options& pauses) {
    deadline = timeout >= RpcClient::timeout_max ? never : now + timeout;
    done = std::move(its_done);
    back_off = BackOff{pauses};
    retry_at = {};
    in_doubt = false;
  }

  std::size_t bytes() const { return request.metadata.size() + request.body.size(); }
  OutgoingCall outgoing() const {
    return {.method = request.method,
            .metadata = request.metadata,
            .body = request.body,
            .deadline = deadline,
            .idempotent = request.safety == Safety::idempotent,
            .number = number};
  }

  /// Notes that a server with this memory may have executed the call. The first such server counts.
  void record_doubt(const Bytes& memory) {
    if (!std::exchange(in_doubt, true)) {
      server_memory = memory;
    }
  }
  /// Whether a retry may only go to a server that remembers the earlier attempt.
  bool needs_same_server() const { return in_doubt && request.safety == Safety::once; }

  /// Ends the call without an answer. `last_attempt` is `no` unless the call was in flight.
  void fail(Code code, std::string_view why, Executed last_attempt = Executed::no) const {
    deliver_result(done, failure(code, in_doubt ? Executed::maybe : last_attempt, why));
  }
  void end_as_closing(Executed last_attempt = Executed::no) const {
    fail(Code::cancelled, why_client_closes, last_attempt);
  }

  ClientStub& stub;
  Request request;
  CallNumber number = 0;  // stays the same, while each attempt gets its own CallId
  Instant deadline = never;
  Done done;
  BackOff back_off{BackOff::Options{}};
  Instant retry_at{};
  bool one_way = false;   // the call gets no answer, and has no `done`
  bool in_doubt = false;  // an earlier attempt may have been executed
  Bytes server_memory;    // of the server that got that attempt; see feature_memory
};

/// The calls that wait for a connection or for their retry, oldest first. Only the loop's thread
/// uses it, except for would_overflow().
class WaitingCalls {
 public:
  using List = std::list<std::unique_ptr<PendingCall>>;

  explicit WaitingCalls(const ClientCore::Options& limits) : limits_(limits) {}

  /// Whether `call` would exceed the limit of bytes, with `other_bytes` that wait elsewhere. A
  /// single call above the limit may wait alone. Otherwise it could never be sent.
  bool would_overflow(const PendingCall& call, std::size_t other_bytes) const {
    const std::size_t held = other_bytes + bytes_.load(std::memory_order_relaxed);
    return held > 0 && held + call.bytes() > limits_.bytes_in_flight_max;
  }
  /// Only new calls need to ask. A retry was within the same limits while it was in flight.
  bool has_space_for(const PendingCall& call) const {
    return calls_.size() < limits_.calls_in_flight_max && !would_overflow(call, 0);
  }

  void add(std::unique_ptr<PendingCall> call) {
    check(!call->one_way);  // a one-way call is sent at once or dropped
    bytes_ += call->bytes();
    calls_.push_back(std::move(call));
  }

  /// Removes the matching calls. The caller ends them afterwards, when callbacks can do no harm.
  List take_if(const auto& matches) {
    List taken;
    for (auto next = calls_.begin(); next != calls_.end();) {
      const auto call = next++;
      if (matches(**call)) {
        bytes_ -= (*call)->bytes();
        taken.splice(taken.end(), calls_, call);
      }
    }
    check(!calls_.empty() || bytes_ == 0);  // bytes_ counts exactly the calls in the list
    return taken;
  }

  bool empty() const { return calls_.empty(); }
  const List& calls() const { return calls_; }

 private:
  const ClientCore::Options& limits_;
  List calls_;
  std::atomic<std::size_t> bytes_{0};
};

}  // namespace kv::rpc
