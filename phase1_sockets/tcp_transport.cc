#include "phase1_sockets/tcp_transport.h"

#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <utility>
#include <vector>

#include "common/client/advice.h"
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

/// A server says this instead of reading a new connection.
constexpr std::string_view complaint_of_full_server = "too many connections";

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

TcpTransport::TcpTransport(ServerAddresses addresses, std::string server, client::EventSink& events,
                           int stop)
    : addresses_(std::move(addresses)),
      server_(std::move(server)),
      events_(events),
      stop_(stop),
      filter_(events),
      chunk_(receive_bytes, '\0') {}

CallResult TcpTransport::call(const Command& command, Duration timeout) {
  CallDeadline deadline{host::run_now() + timeout, stop_};
  CallResult result = exchange(command, deadline);
  filter_.settle();
  return result;
}

CallResult TcpTransport::exchange(const Command& command, CallDeadline& deadline) {
  if (!wire::fits_line(command)) {
    return not_sent("the line protocol cannot carry this key or value");
  }
  receive_stale(deadline);
  if (!socket_.open()) {
    if (auto failure = connect(deadline)) {
      return *std::move(failure);
    }
  }
  heard_ = false;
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
std::optional<CallResult> TcpTransport::connect(CallDeadline& deadline) {
  addresses_.refresh(deadline);
  const std::vector<host::SocketAddress>& addresses = addresses_.all();
  if (addresses.empty()) {
    return not_sent(addresses_.why(), Obstacle::server, {});
  }
  std::string why;
  bool refused = false;
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    const Instant now = host::run_now();
    const auto left = static_cast<Duration::rep>(addresses.size() - i);
    const int error = connect_to(addresses.front(), deadline, now + (deadline.at() - now) / left);
    const std::string to = to_text(addresses.front());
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
    addresses_.rotate();
  }
  why = "no connection to " + server_ + ": " + why;
  why += addresses_.why().empty() ? "" : "; " + addresses_.why();
  return refused ? not_sent(why, Obstacle::no_listener,
                            client::advice_no_listener(client::Protocol::tcp, server_))
                 : not_sent(why, Obstacle::server, client::advice_no_route());
}

/// Returns 0 or the error number.
int TcpTransport::connect_to(const host::SocketAddress& address, CallDeadline& deadline,
                             Instant until) {
  int failed_at_once = 0;
  Descriptor socket = begin_connect(address, SOCK_STREAM, failed_at_once);
  if (!socket.open()) {
    return failed_at_once;
  }
  if (!deadline.wait(socket.number(), POLLOUT, until)) {
    return ETIMEDOUT;
  }
  if (const int error = connection_error(socket); error != 0) {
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
std::optional<CallResult> TcpTransport::send_request(CallDeadline& deadline) {
  std::size_t sent = 0;
  while (sent < request_.size()) {
    const ssize_t count =
        send(socket_.number(), request_.data() + sent, request_.size() - sent, MSG_NOSIGNAL);
    if (count >= 0) {
      sent += static_cast<std::size_t>(count);
    } else if (errno != EAGAIN && errno != EINTR) {
      return sending_failed(reason_of(errno));
    } else if (!deadline.wait(socket_.number(), POLLOUT) || deadline.has_passed()) {
      return sending_failed("the server does not read");
    }
  }
  return std::nullopt;
}

/// The connection may have half a request, so nothing else can be sent on it. A server executes no
/// line without its end. It may have sent the reason why it stopped reading.
CallResult TcpTransport::sending_failed(const std::string& why) {
  receive();
  auto reply = take_answer();
  disconnect(why);
  if (reply) {
    return {.outcome = Outcome::answered, .reply = *std::move(reply), .why = {}};
  }
  return not_sent(with_complaint(why), Obstacle::server, {});
}

CallResult TcpTransport::await_answer(CallDeadline& deadline) {
  client::WaitNotice notice{host::run_now(), deadline.at()};
  for (;;) {
    const bool readable = deadline.wait(socket_.number(), POLLIN, notice.due());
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
      return connection_lost(why);
    }
    if (deadline.has_passed()) {
      return give_up();
    }
    if (!readable) {
      notice.tell(events_, client::advice_silent(client::Protocol::tcp, server_));
    }
  }
}

CallResult TcpTransport::connection_lost(const std::string& why) {
  disconnect(why);
  const std::string text = with_complaint("the connection was lost, " + why);
  if (filter_.complaint() == complaint_of_full_server) {
    return not_sent(text, Obstacle::server, {});
  }
  return {.outcome = Outcome::lost,
          .reply = {},
          .why = text,
          .advice = fresh_ ? client::advice_wrong_port(client::Protocol::tcp) : ""};
}

CallResult TcpTransport::give_up() {
  silent_calls_ = heard_ ? 0 : silent_calls_ + 1;
  if (silent_calls_ >= silent_calls_max) {
    disconnect("nothing came for several operations");
    addresses_.rotate();
  }
  return {.outcome = Outcome::timed_out,
          .reply = {},
          .why = "no answer in time",
          .advice = heard_ ? "" : client::advice_silent(client::Protocol::tcp, server_)};
}

CallResult TcpTransport::wrong_port() {
  const std::string why = server_ + " speaks " + std::string{other_protocol_};
  disconnect(why);
  addresses_.rotate();
  return not_sent(why, Obstacle::server, client::advice_wrong_port(client::Protocol::tcp));
}

// --- what comes in -------------------------------------------------------------------------------

/// Reads all late answers, because the end of the connection may be behind them. A request that is
/// sent after that end would be unknown, although no server can get it.
void TcpTransport::receive_stale(const CallDeadline& deadline) {
  for (heard_ = true; socket_.open() && std::exchange(heard_, false);) {
    std::string why = receive();
    take_answer();
    if (why.empty() && heard_ && (deadline.has_passed() || incoming_.size() > answer_bytes_max)) {
      why = "it sends without a request";
    }
    if (!why.empty()) {
      disconnect(why);
    }
  }
}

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
