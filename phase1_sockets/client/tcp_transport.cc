// How TcpTransport connects, and explains failures. ../tcp_client.cc has the way of an operation.
#include "phase1_sockets/client/tcp_transport.h"

#include <system_error>
#include <utility>
#include <vector>

#include "common/client/advice.h"
#include "common/kv/failure_reason.h"
#include "common/os/clock.h"
#include "common/wire/logfmt.h"

namespace kv::sockets {

using client::CallResult;
using client::not_sent;
using client::Obstacle;
using client::Outcome;

namespace {

constexpr std::string_view memcached_protocol = "memcached's protocol";

/// Recognizes the other ports of a Quintet server by their first bytes. A port that sends these has
/// not executed the line. The result is empty for anything else.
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
  return first.starts_with("ERROR\r\n") ? memcached_protocol : "";
}

}  // namespace

TcpTransport::TcpTransport(client::ServerAddresses addresses, std::string server,
                           client::EventSink& events, int stop, client::ClientAccess access,
                           Ids ids)
    : addresses_(std::move(addresses)),
      server_(std::move(server)),
      events_(events),
      stop_(stop),
      ids_(ids),
      filter_(events, ids),
      access_(std::move(access)) {}

// --- connecting ----------------------------------------------------------------------------------

/// Tries each address. Returns the operation's failure, or nothing if it has connected.
std::optional<CallResult> TcpTransport::connect(client::CallDeadline& deadline) {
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
    const Result<> connected =
        connect_to(addresses.front(), deadline, now + (deadline.at() - now) / left);
    const std::string to = to_text(addresses.front());
    if (connected) {
      peer_ = to;
      wire::LogFields line;
      line.add(wire::Event::connected).add("to", to);
      line.add("local", to_text(host::address_of(driver_.socket().number())));
      events_.event(Level::info, line.text());
      return greet(deadline);
    }
    const Error& error = connected.error();
    why = error.code == std::errc::timed_out ? "it does not answer in time" : error.message;
    refused = refused || error.code == std::errc::connection_refused;
    events_.event(
        Level::warn,
        wire::LogFields{}.add(wire::Event::connect_failed).add("to", to).add("why", why).text());
    addresses_.rotate();
  }
  why = "no connection to " + server_ + ": " + why;
  why += addresses_.why().empty() ? "" : "; " + addresses_.why();
  return refused ? not_sent(why, Obstacle::no_listener,
                            client::advice_no_listener(client::Protocol::tcp, server_))
                 : not_sent(why, Obstacle::server, client::advice_no_route());
}

Result<> TcpTransport::connect_to(const host::SocketAddress& address,
                                  client::CallDeadline& deadline, Instant until) {
  const auto dialed = host::read_endpoint(server_);
  if (const Result<> begun = driver_.connect(address, access_, dialed ? dialed->host : server_);
      !begun) {
    return begun.error();
  }
  if (const Result<> connected = client::await_connection(driver_.socket(), deadline, until);
      !connected) {
    driver_.close();
    return connected.error();
  }
  silent_calls_ = 0;
  awaits_first_byte_ = true;
  other_protocol_ = {};
  return {};
}

/// Returns the operation's failure, or nothing if the server has accepted the client.
std::optional<CallResult> TcpTransport::greet(client::CallDeadline& deadline) {
  Result<bool> greeted = driver_.greet();
  while (greeted && !*greeted && !deadline.has_passed()) {
    deadline.wait(driver_.socket().number(), driver_.awaited_events());
    greeted = driver_.greet();
  }
  if (greeted && *greeted) {
    return std::nullopt;
  }
  const std::string why = greeted ? "it does not answer in time" : greeted.error().message;
  disconnect(why);
  addresses_.rotate();
  return not_sent("no connection to " + server_ + ": " + why, Obstacle::server,
                  "Check the port, --password-file, and the TLS flags of both sides");
}

void TcpTransport::disconnect(std::string_view why) {
  driver_.close();
  events_.event(
      Level::warn,
      wire::LogFields{}.add(wire::Event::disconnected).add("from", peer_).add("why", why).text());
}

// --- failures ------------------------------------------------------------------------------------

/// The connection may hold half a request, so we can't use it again. A server executes no line
/// without its end. The server may have sent the reason why it stopped reading.
CallResult TcpTransport::sending_failed(const std::string& why) {
  static_cast<void>(receive());  // the connection ends anyway
  auto reply = take_answer();
  disconnect(why);
  if (reply) {
    return {.outcome = Outcome::answered, .reply = *std::move(reply)};
  }
  return not_sent(with_server_error(why), Obstacle::server, {});
}

CallResult TcpTransport::connection_lost(const std::string& why) {
  disconnect(why);
  const std::string text = with_server_error("the connection was lost, " + why);
  const std::optional<Error>& refusal = filter_.server_error();
  if (refusal && refusal->code == FailureReason::server_is_full) {  // it has read nothing
    return not_sent(text, Obstacle::server, {});
  }
  const std::string advice = client::advice_wrong_port(client::Protocol::tcp) +
                             ". A server with a certificate needs the TLS flags";
  return {
      .outcome = Outcome::lost,
      .why = text,
      .advice = awaits_first_byte_ ? advice : mismatch().value_or(AnswerFilter::Mismatch{}).advice};
}

CallResult TcpTransport::wrong_port() {
  const std::string why = server_ + " speaks " + std::string{other_protocol_};
  disconnect(why);
  addresses_.rotate();
  std::string advice = client::advice_wrong_port(client::Protocol::tcp);
  // A text server that knows no IDs may answer a bare ERROR too.
  if (const auto other = mismatch(); other && other_protocol_ == memcached_protocol) {
    advice += ". If it is right: " + other->sent + ". " + other->advice;
  }
  return not_sent(why, Obstacle::server, std::move(advice));
}

// --- receiving -----------------------------------------------------------------------------------

/// Reads all late answers, because the end of the connection may be behind them. A request that is
/// sent after that end would be unknown, although no server can get it.
void TcpTransport::discard_stale_answers(const client::CallDeadline& deadline) {
  while (driver_.is_open()) {
    const Result<bool> received = receive();
    take_answer();
    if (!received) {
      disconnect(received.error().message);
    } else if (!*received) {
      if (ids_ == Ids::omitted && !driver_.unread().empty()) {
        disconnect("it sends without a request");  // the rest of that line might pass for an answer
      }
      return;
    } else if (deadline.has_passed() || driver_.unread().size() > answer_bytes_max) {
      disconnect("it sends without a request");
    }
  }
}

/// Calls ClientDriver::receive(), and checks whether the first bytes belong to another protocol.
Result<bool> TcpTransport::receive() {
  Result<bool> received = driver_.receive();
  if (received && *received) {
    had_input_ = true;
    if (std::exchange(awaits_first_byte_, false)) {
      other_protocol_ = other_protocol_of(driver_.unread());
    }
  }
  return received;
}

std::string TcpTransport::with_server_error(const std::string& why) const {
  if (const std::optional<Error>& error = filter_.server_error()) {
    return why + "; its last message: " + error->message;
  }
  const auto other = mismatch();
  return other ? why + "; " + other->sent : why;
}

}  // namespace kv::sockets
