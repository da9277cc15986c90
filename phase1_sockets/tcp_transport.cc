#include "phase1_sockets/tcp_transport.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "common/client/advice.h"
#include "common/core/check.h"
#include "common/host/clock.h"
#include "common/wire/line.h"
#include "common/wire/logfmt.h"

namespace kv::sockets {

using client::CallResult;
using client::not_sent;
using client::Obstacle;
using client::Outcome;

namespace {

constexpr std::size_t receive_bytes = std::size_t{64} * 1024;

/// Recognizes the other ports of a Quintet server by their first bytes. None of them executes a
/// line that begins with an ID. Empty for anything else.
std::string_view other_protocol_of(ByteView first) {
  using namespace std::string_view_literals;
  constexpr ByteView rpc_hello = "\0\0\1\1"sv;  // a short frame, version 1, type hello
  if (first.size() > 2 && first.substr(2).starts_with(rpc_hello)) {
    return "RPC, for rpc_client";
  }
  if (first.starts_with("HTTP/")) {
    return "HTTP";
  }
  if (first.starts_with("-ERR ") || first.starts_with("-NOAUTH ")) {
    return "Redis's protocol";
  }
  return first.starts_with("ERROR\r\n") ? "memcached's protocol" : "";
}

}  // namespace

TcpTransport::TcpTransport(std::vector<host::SocketAddress> addresses, std::string server,
                           client::EventSink& events)
    : addresses_(std::move(addresses)),
      server_(std::move(server)),
      events_(events),
      filter_(events),
      chunk_(receive_bytes, '\0') {
  check(!addresses_.empty());
}

CallResult TcpTransport::call(const Command& command, Duration timeout) {
  const Instant deadline = host::run_now() + timeout;
  heard_ = false;
  CallResult result = exchange(command, deadline);
  filter_.settle();
  return result;
}

CallResult TcpTransport::exchange(const Command& command, Instant deadline) {
  if (!wire::fits_line(command)) {
    return not_sent("the line protocol cannot carry this key or value");
  }
  if (socket_.open()) {  // late answers, or the end of the connection
    const std::string why = receive();
    take_answer();
    if (!why.empty()) {
      disconnect(why);
    }
  }
  if (!socket_.open()) {
    if (auto failure = connect(deadline)) {
      return *std::move(failure);
    }
  }
  filter_.expect(command);
  request_.clear();
  wire::append_line_request(request_, command);
  if (auto failure = send_request(deadline)) {
    return *std::move(failure);
  }
  return await_answer(deadline);
}

// --- connecting ----------------------------------------------------------------------------------

/// Nothing when connected.
std::optional<CallResult> TcpTransport::connect(Instant deadline) {
  std::string why;
  bool refused = false;
  for (std::size_t i = 0; i < addresses_.size(); ++i) {
    const Instant now = host::run_now();
    const auto left = static_cast<Duration::rep>(addresses_.size() - i);
    const int error = connect_to(addresses_[i], now + (deadline - now) / left);
    const std::string to = to_text(addresses_[i]);
    if (error == 0) {
      peer_ = to;
      events_.event(Level::info, wire::LogFields{}
                                     .add("event", "connected")
                                     .add("to", to)
                                     .add("local", to_text(host::address_of(socket_.number())))
                                     .text());
      return std::nullopt;
    }
    why = error == ETIMEDOUT ? "it does not answer in time" : reason_of(error);
    refused = refused || error == ECONNREFUSED;
    events_.event(
        Level::warn,
        wire::LogFields{}.add("event", "connect_failed").add("to", to).add("why", why).text());
  }
  why = "no connection to " + server_ + ": " + why;
  return refused ? not_sent(why, Obstacle::no_listener,
                            client::advice_no_listener(client::Protocol::tcp, server_))
                 : not_sent(why, Obstacle::server, client::advice_no_route());
}

/// Returns 0 or the error number.
int TcpTransport::connect_to(const host::SocketAddress& address, Instant deadline) {
  int failed_at_once = 0;
  Descriptor socket = begin_connect(address, SOCK_STREAM, failed_at_once);
  if (!socket.open()) {
    return failed_at_once;
  }
  if (!wait_until(socket, POLLOUT, deadline)) {
    return ETIMEDOUT;
  }
  if (const int error = connection_error(socket, address); error != 0) {
    return error;
  }
  socket_ = std::move(socket);
  incoming_.clear();
  silent_calls_ = 0;
  fresh_ = true;
  other_protocol_ = {};
  return 0;
}

void TcpTransport::disconnect(std::string_view why) {
  socket_.close();
  events_.event(
      Level::warn,
      wire::LogFields{}.add("event", "disconnected").add("from", peer_).add("why", why).text());
}

// --- one operation -------------------------------------------------------------------------------

/// Nothing when the whole request was sent.
std::optional<CallResult> TcpTransport::send_request(Instant deadline) {
  std::size_t sent = 0;
  while (sent < request_.size()) {
    const ssize_t count =
        send(socket_.number(), request_.data() + sent, request_.size() - sent, MSG_NOSIGNAL);
    if (count >= 0) {
      sent += static_cast<std::size_t>(count);
    } else if (errno != EAGAIN && errno != EINTR) {
      return sending_failed(sent == 0 ? Outcome::not_sent : Outcome::lost, reason_of(errno));
    } else if (!wait_until(socket_, POLLOUT, deadline)) {
      return sending_failed(sent == 0 ? Outcome::not_sent : Outcome::timed_out,
                            "the server does not read");
    }
  }
  return std::nullopt;
}

/// The connection may have half a request, so nothing else can be sent on it. The server may have
/// sent the reason why it stopped reading.
CallResult TcpTransport::sending_failed(Outcome outcome, const std::string& why) {
  receive();
  auto reply = take_answer();
  disconnect(why);
  if (reply) {
    return {.outcome = Outcome::answered, .reply = *std::move(reply), .why = {}};
  }
  return {
      .outcome = outcome, .reply = {}, .why = with_complaint(why), .obstacle = Obstacle::server};
}

CallResult TcpTransport::await_answer(Instant deadline) {
  client::WaitNotice notice{host::run_now(), deadline};
  for (;;) {
    const bool readable = wait_until(socket_, POLLIN, std::min(deadline, notice.due()));
    std::string why = readable ? receive() : "";
    if (auto reply = take_answer()) {
      silent_calls_ = 0;
      if (!why.empty()) {
        disconnect(why);
      }
      return {.outcome = Outcome::answered, .reply = *std::move(reply), .why = {}};
    }
    if (!other_protocol_.empty()) {
      return wrong_port();
    }
    if (why.empty() && incoming_.size() > answer_bytes_max) {
      why = "it sends no line ends";
    }
    if (!why.empty()) {
      disconnect(why);
      return {.outcome = Outcome::lost,
              .reply = {},
              .why = with_complaint("the connection was lost, " + why),
              .advice = fresh_ ? client::advice_wrong_port(client::Protocol::tcp) : ""};
    }
    if (host::run_now() >= deadline) {
      return give_up();
    }
    if (!readable) {
      notice.tell(events_, client::advice_silent(client::Protocol::tcp, server_));
    }
  }
}

CallResult TcpTransport::give_up() {
  silent_calls_ = heard_ ? 0 : silent_calls_ + 1;
  if (silent_calls_ >= silent_calls_max) {
    disconnect("nothing came for several operations");
  }
  return {.outcome = Outcome::timed_out,
          .reply = {},
          .why = "no answer in time",
          .advice = heard_ ? "" : client::advice_silent(client::Protocol::tcp, server_)};
}

CallResult TcpTransport::wrong_port() {
  const std::string why = server_ + " speaks " + std::string{other_protocol_};
  disconnect(why);
  return not_sent(why, Obstacle::server, client::advice_wrong_port(client::Protocol::tcp));
}

// --- what comes in -------------------------------------------------------------------------------

/// Reads once without waiting. Returns the reason if the connection has ended.
std::string TcpTransport::receive() {
  const ssize_t count = recv(socket_.number(), chunk_.data(), chunk_.size(), 0);
  if (count == 0) {
    return "the server closed it";
  }
  if (count < 0) {
    return errno == EAGAIN || errno == EINTR ? std::string{} : reason_of(errno);
  }
  heard_ = true;
  incoming_.append(chunk_, 0, static_cast<std::size_t>(count));
  if (std::exchange(fresh_, false)) {
    other_protocol_ = other_protocol_of(incoming_);
  }
  return {};
}

/// The awaited answer, if it is among the received lines.
std::optional<Reply> TcpTransport::take_answer() {
  std::optional<Reply> reply;
  std::size_t begin = 0;
  for (;;) {
    const std::size_t end = incoming_.find('\n', begin);
    if (end == Bytes::npos) {
      break;
    }
    ByteView line = ByteView{incoming_}.substr(begin, end - begin);
    if (line.ends_with('\r')) {
      line.remove_suffix(1);
    }
    if (auto taken = filter_.take(line, peer_)) {
      reply = std::move(taken);
    }
    begin = end + 1;
  }
  incoming_.erase(0, begin);
  return reply;
}

std::string TcpTransport::with_complaint(const std::string& why) const {
  return filter_.complaint().empty() ? why : why + "; its last message: " + filter_.complaint();
}

}  // namespace kv::sockets
