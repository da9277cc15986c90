// The connections of an RpcClient: how it goes through its servers, and what it sends and receives.
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include <boost/asio/buffer.hpp>

#include "common/host/clock.h"
#include "common/wire/logfmt.h"
#include "phase2_rpc/client/rpc_client_impl.h"

namespace kv::rpc {
namespace {

// A server may be too slow for the timeout that a list needs. So the timeout doubles after each
// round without success, up to eight times.
constexpr std::size_t doublings_max = 3;

}  // namespace

// --- which server --------------------------------------------------------------------------------

void RpcClient::Impl::connect() {
  const Instant now = host::run_now();
  if (closing || current || now < connect_at) {
    return;
  }
  const std::size_t rounds = tries_in_vain / options.servers.size();
  connect_at = now + options.connect_patience * (1 << std::min(rounds, doublings_max));
  current = std::make_shared<Connection>(shared_from_this());
  // Each round begins with another address of a name. The dial has no timeout of its own, because
  // connect_at also covers the look-up, the TLS handshake and the hello.
  dialer.dial({.server = options.servers[server], .first_address = rounds},
              [connection = current](Result<Dialer::Connected> dialed) {
                connection->on_dialed(std::move(dialed));
              });
}

/// Called in the core's feed(). Only now is it certain that the server serves us; the connection
/// itself was accepted by its kernel.
void RpcClient::Impl::on_greeted(Connection& connection) {
  connection.state = Connection::State::up;
  server_memory = connection.core->server_memory();
  connected = true;
  ++connects;
  tries_in_vain = 0;
  reconnect.reset();
  last_failure.clear();
}

/// Closes the connection. Its calls end, or wait for a retry. After a pause, the next server is
/// tried.
// NOLINTNEXTLINE(performance-unnecessary-value-param): the copy outlives a reset of `current`
void RpcClient::Impl::end(std::shared_ptr<Connection> connection, const std::string& why) {
  using State = Connection::State;
  const State was = std::exchange(connection->state, State::ended);
  if (was == State::ended) {
    return;
  }
  if (!closing && was != State::up) {
    notice(Level::warn, wire::LogFields{}
                            .add("event", "rpc_unreachable")
                            .add("server", host::to_text(options.servers[server]))
                            .add("why", why)
                            .text());
    ++tries_in_vain;
  }
  last_failure = why;
  connection->close();
  if (connection == current) {
    dialer.cancel();
    leave_current();
  } else {
    std::erase(parting, connection);
  }
  if (connection->core) {
    unasked += connection->core->counts().answers_unasked;
    connection->core->lost(why);
  }
  arm();
}

/// A stopping server still answers its open calls. All new ones go to the next server.
// NOLINTNEXTLINE(performance-unnecessary-value-param): the copy outlives a reset of `current`
void RpcClient::Impl::part_if_told(std::shared_ptr<Connection> connection) {
  if (!connection->is_open() || !connection->core->server_is_leaving()) {
    return;
  }
  if (connection->core->calls_in_flight() == 0) {
    end(connection, "the server is going away");
  } else if (connection == current) {
    parting.push_back(connection);
    leave_current();
  }
}

void RpcClient::Impl::leave_current() {
  current.reset();
  connected = false;
  server = (server + 1) % options.servers.size();
  connect_at = host::run_now() + reconnect.next(random);
}

// --- one connection ------------------------------------------------------------------------------

RpcClient::Connection::Connection(std::shared_ptr<Impl> its_client)
    : client(std::move(its_client)), socket(client->loop) {}

void RpcClient::Connection::end(const std::string& why) {
  client->end(shared_from_this(), why);
}

/// Sends TLS's close_notify or its alert, if no call waits before it.
void RpcClient::Connection::close() {
  if (stream && stream->held_bytes() == 0) {
    std::ignore = stream->end_output();
  } else if (stream) {
    core->output_not_taken(stream->unsent_bytes());
  }
  error_code ignored;  // it is closed in any case
  socket.close(ignored);
}

void RpcClient::Connection::on_dialed(Result<Dialer::Connected> dialed) {
  if (!dialed) {
    end(dialed.error().message);
    return;
  }
  sends_before_hello = dialed->is_last_address && client->may_send_before_hello();
  socket = std::move(dialed->socket);
  stream.emplace(socket.native_handle(), client->tls.get(), host::TlsSide::client,
                 SocketStream::sealed_bytes_default, client->options.servers[client->server].host);
  ClientCore::Options options = client->options.core;
  options.on_greeted = [this] { client->on_greeted(*this); };
  core.emplace(options, host::run_now());
  greet();
  write();
  read();
  client->arm();
}

/// Frames may flow as soon as the TLS handshake is done.
void RpcClient::Connection::greet() {
  if (state == State::connecting && stream->established()) {
    state = State::greeting;
    core->alive(host::run_now());
    client->send_waiting(host::run_now());
  }
}

/// False if the server is dead; then the connection has ended.
bool RpcClient::Connection::tick(Instant now) {
  // On a slow link, a ping and its answer may wait long behind megabytes of data.
  if (now >= core->wake_at()) {
    progress.look(socket.native_handle(), now);
    if (progress.gets_on()) {
      core->alive(now);
    }
  }
  if (!core->tick(now)) {
    end(core->why());
  }
  return state != State::ended;
}

void RpcClient::Connection::read() {
  if (state == State::ended) {
    return;
  }
  socket.async_read_some(asio::buffer(input),
                         [this, self = shared_from_this()](error_code error, std::size_t count) {
                           if (state != State::ended) {
                             on_read(error, count);
                           }
                         });
}

std::string RpcClient::Connection::why_of(error_code error) const {
  return (stream->established() ? "" : "TLS: ") +
         (error == asio::error::eof ? "the server closed the connection" : error.message());
}

void RpcClient::Connection::on_read(error_code error, std::size_t count) {
  if (error) {
    end(why_of(error));
    return;
  }
  const ByteView bytes = stream->decode({input.data(), count});
  greet();
  client->promise_to_look();  // callbacks often start calls, which leave with this turn's write
  sends = sends && stream->tls_failure().empty() && !stream->input_ended();
  if (is_open()) {
    take_frames(bytes);
  }
  if (!stream->tls_failure().empty()) {
    end(stream->tls_failure());
  } else if (stream->input_ended()) {
    end(core->server_is_leaving() ? "the server is going away" : why_of(asio::error::eof));
  }
  client->take_mail();
  write();
  if (client->current && client->current.get() != this) {
    client->current->write();  // calls from the callbacks
  }
  read();
  client->part_if_told(shared_from_this());
  client->arm();
}

void RpcClient::Connection::take_frames(ByteView bytes) {
  const bool was_up = state == State::up;
  Impl::turn_of_this_thread = client.get();
  client->heard_at = host::run_now();
  const bool good = core->feed(client->heard_at, bytes);
  Impl::turn_of_this_thread = nullptr;
  if (!good) {
    end(core->why());
  } else if (!was_up && state == State::up) {
    client->send_waiting(host::run_now());
  }
}

/// A call that is written to a connection which the server has closed would end as maybe executed.
void RpcClient::Connection::look_for_hang_up() {
  pollfd entry{.fd = socket.native_handle(), .events = POLLRDHUP, .revents = 0};
  if (::poll(&entry, 1, 0) == 1) {
    stop_sending();
  }
}

void RpcClient::Connection::write() {
  if (state == State::ended || !stream || writing || !sends) {
    return;
  }
  if (core->has_output()) {
    client->turns.expect_more();
  }
  calls_unsent = 0;
  const SocketStream::Sent sent = stream->send(*core);
  if (sent == SocketStream::Sent::failed) {
    stop_sending();
  } else if (sent == SocketStream::Sent::no_room) {
    writing = true;
    socket.async_wait(tcp::socket::wait_write, [this, self = shared_from_this()](error_code error) {
      writing = false;
      error ? stop_sending() : write();
    });
  }
}

/// During callbacks, before the next call: the server can start with the earlier ones.
void RpcClient::Connection::write_early() {
  if (calls_unsent >= early_write_calls && client->turns.waited_awake()) {
    write();
  }
}

/// The reads go on to the end of what has arrived: it may have answers, or the reason, such as a
/// TLS alert.
void RpcClient::Connection::stop_sending() {
  sends = false;
  if (socket.is_open()) {
    ::shutdown(socket.native_handle(), SHUT_RD);
  }
}

}  // namespace kv::rpc
