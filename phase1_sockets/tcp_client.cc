// One operation of the TCP client: it sends the request, waits for the answer, and times out.
//
// driver_ has the socket, and calls send() and recv() (client/client_driver.cc). The socket never
// blocks: deadline.wait() sleeps in ppoll() until it is ready, or the time is over.
// client/tcp_transport.cc connects, and explains failures. main() is in client/tcp_client_main.cc.
#include <poll.h>

#include <utility>

#include "common/client/advice.h"
#include "common/os/clock.h"
#include "phase1_sockets/client/tcp_transport.h"

namespace kv::sockets {

using client::CallResult;
using client::not_sent;
using client::Outcome;

CallResult TcpTransport::call(const Command& command, Duration timeout) {
  client::CallDeadline deadline{host::run_now() + timeout, stop_};
  CallResult result = exchange(command, deadline);
  filter_.stop_waiting();
  return result;
}

CallResult TcpTransport::exchange(const Command& command, client::CallDeadline& deadline) {
  // The command becomes a line with an ID, such as "@tcp-1.7 PUT a 1". --no-ids leaves the ID out.
  if (const Result<> started = driver_.start(command, ids_); !started) {
    return not_sent(started.error().message);
  }
  discard_stale_answers(deadline);
  if (!driver_.is_open()) {
    if (auto failure = connect(deadline)) {
      return *std::move(failure);
    }
  }
  had_input_ = false;
  filter_.expect(command);  // only an answer with this ID counts
  if (auto failure = send_request(deadline)) {
    return *std::move(failure);
  }
  return await_answer(deadline);
}

// --- send ----------------------------------------------------------------------------------------

/// Returns the operation's result, or nothing if it has sent the whole request. The kernel may
/// take only a part at a time.
std::optional<CallResult> TcpTransport::send_request(client::CallDeadline& deadline) {
  for (;;) {
    if (const Result<> sent = driver_.send(); !sent) {
      return sending_failed(sent.error().message);
    }
    if (driver_.sent() == ClientDriver::Sent::all) {
      return std::nullopt;
    }
    if (!deadline.wait(driver_.socket().number(), POLLOUT) || deadline.has_passed()) {
      return sending_failed("the server does not read");
    }
  }
}

// --- wait ----------------------------------------------------------------------------------------

/// The answer may come in parts too, so it receives until the line is whole.
CallResult TcpTransport::await_answer(client::CallDeadline& deadline) {
  client::WaitNotice notice{host::run_now(), deadline.at()};
  for (;;) {
    const bool readable = deadline.wait(driver_.socket().number(), POLLIN, notice.due());
    const Result<bool> received = readable ? receive() : false;
    if (auto reply = take_answer()) {
      silent_calls_ = 0;
      other_protocol_ = {};
      if (!received) {
        disconnect(received.error().message);
      }
      return {.outcome = Outcome::answered, .reply = *std::move(reply)};
    }
    if (!other_protocol_.empty()) {
      return wrong_port();
    }
    if (!received) {
      return connection_lost(received.error().message);
    }
    if (driver_.unread().size() > answer_bytes_max) {
      return connection_lost("it sends no line ends");
    }
    if (deadline.has_passed()) {
      return time_out();
    }
    if (!readable) {
      const auto other = mismatch();
      notice.report(
          events_, other ? other->notice() : client::advice_silent(client::Protocol::tcp, server_));
    }
  }
}

/// Returns the awaited answer, if it is among the received lines. The filter logs the others.
std::optional<Reply> TcpTransport::take_answer() {
  std::optional<Reply> reply;
  while (const auto line = driver_.next_line()) {
    if (auto taken = filter_.take(*line, peer_)) {
      reply = std::move(taken);
    }
  }
  return reply;
}

// --- time out ------------------------------------------------------------------------------------

/// The outcome is unknown: the server may have executed the request, or may still do so. TCP loses
/// no bytes, so the client does not send it again. It goes on with its next operation.
CallResult TcpTransport::time_out() {
  silent_calls_ = had_input_ ? 0 : silent_calls_ + 1;
  if (silent_calls_ >= silent_calls_max) {
    disconnect("nothing came for several operations");
    addresses_.rotate();
  } else if (ids_ == Ids::omitted) {
    disconnect("without IDs, a late answer would pass for the next operation's");
    if (!had_input_) {
      addresses_.rotate();
    }
  }
  if (const auto other = mismatch()) {
    return {.outcome = Outcome::timed_out,
            .why = "no matching answer in time; " + other->sent,
            .advice = other->advice};
  }
  return {.outcome = Outcome::timed_out,
          .why = "no answer in time",
          .advice = had_input_ ? "" : client::advice_silent(client::Protocol::tcp, server_)};
}

}  // namespace kv::sockets
