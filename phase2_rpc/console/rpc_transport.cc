#include "phase2_rpc/console/rpc_transport.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <boost/asio/io_context.hpp>

#include "common/client/advice.h"
#include "common/client/end_signal.h"
#include "common/core/check.h"
#include "common/os/clock.h"
#include "common/wire/log_events.h"
#include "common/wire/text/line.h"
#include "phase2_rpc/kv_methods.h"
#include "phase2_rpc/standard_methods.h"

namespace kv::rpc {
namespace {

using client::Obstacle;
using client::Outcome;
using client::Protocol;

/// The loop can't watch for a signal. So a call that waits checks for one this often.
constexpr Duration signal_check_interval = std::chrono::milliseconds{100};

/// What is certain about a call without a reply from the store.
Outcome outcome_without_reply(const CallResult& result) {
  if (result.executed == Executed::no) {
    return Outcome::not_sent;
  }
  return result.code == Code::deadline_exceeded ? Outcome::timed_out : Outcome::lost;
}

std::optional<Reply> reply_of(Verb verb, const CallResult& result) {
  if (verb != Verb::ping) {
    return wire::decode<Reply>(result.body);
  }
  const auto health = wire::decode<Health>(result.body);
  if (!health) {
    return std::nullopt;
  }
  return health->serving ? Reply{} : Reply{.status = Status::unavailable, .why = "cannot write"};
}

RpcClient::Options on_loop(RpcClient::Options options, std::shared_ptr<RpcLoop> loop) {
  options.loop = std::move(loop);
  options.waits_for_hello = true;
  return options;
}

}  // namespace

Request request_of(const Command& command) {
  Metadata metadata;
  metadata.origin = command.origin;
  wire::append_origin(metadata.op, command.origin);
  const auto call = [&]<typename Ask>(const Ask& ask) {
    return RpcClient::request_of(method_of<Ask>(command.verb), ask, metadata);
  };
  switch (spec_of(command.verb).arguments) {
    case VerbSpec::Arguments::key:
      return call(Get{command.key, command.wants_revision});
    case VerbSpec::Arguments::key_value:
      return call(Put{command.key, command.value, command.lives_ms, command.wants_revision});
    case VerbSpec::Arguments::key_old_new:
      return call(
          CompareAndSet{command.key, command.expected, command.value, command.wants_revision});
    case VerbSpec::Arguments::guards_and_writes:
      return call(Batch{command.guards, command.writes, command.wants_revision});
    case VerbSpec::Arguments::none:
      return call(Nothing{});
    case VerbSpec::Arguments::encoded:
      break;  // nothing that a console asks for
  }
  check(false);
  return {};
}

client::CallResult outcome_of(Verb verb, const CallResult& result) {
  if (result.code != Code::ok) {
    return {.outcome = outcome_without_reply(result),
            .why = std::string{name_of(result.code)} + ": " + result.why};
  }
  auto reply = reply_of(verb, result);
  if (!reply) {
    return {.outcome = Outcome::lost, .why = "the answer is malformed"};
  }
  return {.outcome = Outcome::answered, .reply = std::move(*reply)};
}

RpcTransport::RpcTransport(const RpcClient::Options& options, std::string servers,
                           client::EventSink& events, int stop)
    : events_(events),
      stop_(stop),
      loop_(std::make_shared<RpcLoop>(RpcLoop::Drive::caller)),
      client_(on_loop(options, loop_),
              [this](Level level, std::string_view fields) {
                unreachable_ = unreachable_ ||
                               fields.starts_with(wire::event_field(wire::Event::rpc_unreachable));
                events_.event(level, fields);
              }),
      servers_(std::move(servers)) {}

client::CallResult RpcTransport::call(const Command& command, Duration timeout) {
  return perform(command, timeout, client::start_wait(timeout));
}

client::CallResult RpcTransport::try_call(const Command& command, Duration timeout) {
  return perform(command, timeout, Duration::zero());
}

client::CallResult RpcTransport::perform(const Command& command, Duration timeout,
                                         Duration start_timeout) {
  loop_->run_some(Duration::zero());  // the connection may have ended since the last call
  unreachable_ = false;
  const std::uint64_t retried_before = client_.counts().retried_in_doubt;
  const CallResult ended = await(request_of(command), timeout, start_timeout);
  client::CallResult result = outcome_of(command.verb, ended);
  if (result.outcome == Outcome::answered) {
    if (client_.counts().retried_in_doubt > retried_before) {
      client::mark_sent_twice(command.verb, result);
    }
    return result;
  }
  if (ended.code == Code::cancelled) {
    result.why = "no connection to " + servers_ +
                 ", last failure: " + client_.last_failure().value_or(Error{}).message;
  }
  if (result.outcome == Outcome::not_sent && ended.code != Code::invalid_argument) {
    result.obstacle = is_refused() ? Obstacle::no_listener : Obstacle::server;
  }
  if (ended.code == Code::cancelled || ended.code == Code::deadline_exceeded) {
    result.advice = advice();
  }
  return result;
}

/// Cancels the call if the server is unreachable when `start_timeout` has passed, or soon after a
/// signal.
CallResult RpcTransport::await(Request request, Duration timeout, Duration start_timeout) {
  const Instant begin = host::run_now();
  const Instant start_deadline = begin + start_timeout;
  client::WaitNotice notice{begin, begin + timeout};
  std::optional<CallResult> ended;
  const CallNumber number = client_.call(
      std::move(request), timeout, [&ended](CallResult&& result) { ended = std::move(result); });
  while (!ended) {
    const Instant now = host::run_now();
    if ((now >= start_deadline && std::exchange(unreachable_, false) && !client_.connected()) ||
        (now >= begin + client::signal_grace && client::is_signalled(stop_))) {
      client_.cancel(number);
    } else if (now >= notice.due()) {
      notice.report(events_, advice());
    }
    const Instant wake = std::min(
        {notice.due(), now + signal_check_interval, now < start_deadline ? start_deadline : never});
    loop_->io().run_one_for(wake - now);  // run_some() would ask the kernel once more
  }
  return *std::move(ended);
}

bool RpcTransport::is_refused() const {
  const std::optional<Error>& failure = client_.last_failure();
  return failure && failure->code == std::errc::connection_refused;
}

std::string RpcTransport::advice() const {
  const std::optional<Error>& failure = client_.last_failure();
  if (is_refused()) {
    return client::advice_no_listener(Protocol::rpc, servers_);
  }
  // A full server closes the connection, or sends the client away. Both look like other faults.
  constexpr const char* or_full = ". Or the server has too many connections (--connections-max)";
  if (!failure || failure->code == FailureReason::no_hello) {
    const auto advise =
        client_.counts().connected > 0 ? client::advice_silent : client::advice_no_greeting;
    return advise(Protocol::rpc, servers_) + (failure ? "" : or_full);
  }
  if (client_.counts().connected > 0) {
    return "The server worked before: see its log";
  }
  return client::advice_wrong_port(Protocol::rpc) +
         ", the address, and the TLS flags of both sides" + or_full;
}

}  // namespace kv::rpc
