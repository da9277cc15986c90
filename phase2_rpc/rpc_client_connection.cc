// The connections of an RpcClient: how it goes through its servers, and what it sends and receives.
#include <algorithm>
#include <utility>

#include <boost/asio/buffer.hpp>
#include <boost/asio/write.hpp>

#include "common/host/clock.h"
#include "common/host/tls.h"
#include "common/wire/logfmt.h"
#include "phase2_rpc/open_socket.h"
#include "phase2_rpc/rpc_client_impl.h"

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
  names.start(
      options.servers[server],
      [rounds, connection = current](std::vector<tcp::endpoint> found, const std::string& why) {
        if (connection->state != Connection::State::connecting) {
          return;
        }
        if (found.empty()) {
          connection->end(why);
          return;
        }
        // Each round begins with another address of a name, because the machine at the first one
        // may be frozen.
        const std::size_t first = rounds % found.size();
        std::rotate(found.begin(), found.begin() + static_cast<std::ptrdiff_t>(first), found.end());
        connection->connect_to(std::vector<tcp::endpoint>(found.rbegin(), found.rend()));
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
  if (connection->stream) {
    error_code ignored;  // it is closed in any case
    connection->socket().close(ignored);
  }
  if (connection == current) {
    names.cancel();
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

void RpcClient::Connection::end(const std::string& why) {
  client->end(shared_from_this(), why);
}

/// Connects to the last address; if it refuses, to the ones before.
void RpcClient::Connection::connect_to(std::vector<tcp::endpoint> addresses) {
  const tcp::endpoint next = addresses.back();
  addresses.pop_back();
  sends_before_hello = addresses.empty() && client->may_send_before_hello();
  if (client->tls) {
    stream.emplace(std::in_place_type<TlsStream>, client->loop, *client->tls);
  } else {
    stream.emplace(std::in_place_type<PlainStream>, client->loop);
  }
  error_code not_opened;
  open_socket(socket(), next.protocol(), not_opened);
  if (not_opened) {
    end(not_opened.message());
    return;
  }
  socket().async_connect(next, [this, self = shared_from_this(),
                                others = std::move(addresses)](error_code error) mutable {
    if (state != State::connecting) {
      return;
    }
    if (error && !others.empty()) {
      connect_to(std::move(others));
    } else if (error) {
      end(error.message());
    } else if (client->tls) {
      shake_hands();
    } else {
      on_connected();
    }
  });
}

void RpcClient::Connection::shake_hands() {
  auto& secure = std::get<TlsStream>(*stream);
  secure.async_handshake(asio::ssl::stream_base::client,
                         [this, self = shared_from_this(), &secure](error_code error) {
                           if (state != State::connecting) {
                             return;
                           }
                           if (error) {
                             end(host::tls_failure(secure.native_handle(), error.message()));
                           } else {
                             on_connected();
                           }
                         });
}

void RpcClient::Connection::on_connected() {
  error_code ignored;  // optional: without them the socket is only slower
  socket().set_option(tcp::no_delay{true}, ignored);
  socket().non_blocking(true, ignored);
  state = State::greeting;
  ClientCore::Options options = client->options.core;
  options.on_greeted = [this] { client->on_greeted(*this); };
  core.emplace(options, host::run_now());
  client->send_waiting(host::run_now());
  write();
  read();
  client->arm();
}

/// False if the server is dead; then the connection has ended.
bool RpcClient::Connection::tick(Instant now) {
  // On a slow link, a ping and its answer may wait long behind megabytes of data.
  if (now >= core->wake_at()) {
    progress.look(socket().native_handle(), now);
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
  if (!is_open()) {
    return;
  }
  const auto on_some = [this, self = shared_from_this()](error_code error, std::size_t count) {
    if (is_open()) {
      on_read(error, count);
    }
  };
  std::visit([&](auto& open) { open.async_read_some(asio::buffer(input), on_some); }, *stream);
}

std::string RpcClient::Connection::why_of(error_code error) {
  if (error == asio::error::eof || error == asio::ssl::error::stream_truncated) {
    return "the server closed the connection";
  }
  auto* secure = std::get_if<TlsStream>(&*stream);
  return secure != nullptr ? host::tls_failure(secure->native_handle(), error.message())
                           : error.message();
}

void RpcClient::Connection::on_read(error_code error, std::size_t count) {
  if (error) {
    end(why_of(error));
    return;
  }
  const bool was_up = state == State::up;
  client->promise_to_look();  // callbacks often start calls, which leave with this turn's …
                              // … write.
  Impl::turn_of_this_thread = client.get();
  client->heard_at = host::run_now();
  const bool good = core->feed(client->heard_at, {input.data(), count});
  Impl::turn_of_this_thread = nullptr;
  if (!good) {
    end(core->why());
  } else if (!was_up && state == State::up) {
    client->send_waiting(host::run_now());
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

void RpcClient::Connection::write() {
  if (!is_open() || writing || (!core->has_output() && !early_failure)) {
    return;
  }
  if (const error_code error = early_failure ? early_failure : write_output()) {
    end(error.message());
  }
}

/// During callbacks, before the next call: the server can start with the earlier ones.
void RpcClient::Connection::write_early() {
  if (calls_unsent >= early_write_calls && client->turns.waited_awake() && !writing &&
      !early_failure) {
    early_failure = write_output();  // don't close yet: the core is still passing on answers
  }
}

/// After an error, don't use the stream any more.
error_code RpcClient::Connection::write_output() {
  client->turns.expect_more();
  calls_unsent = 0;
  output.clear();
  core->swap_output(output);
  auto* plain = std::get_if<PlainStream>(&*stream);
  if (plain == nullptr) {
    write_rest(0);
    return {};
  }
  error_code error;
  const std::size_t done = plain->write_some(asio::buffer(output), error);
  if (error && error != asio::error::would_block) {
    core->output_not_taken();
    return error;
  }
  if (done < output.size()) {
    write_rest(done);
  }
  return {};
}

void RpcClient::Connection::write_rest(std::size_t done) {
  writing = true;
  const auto on_written = [this, self = shared_from_this()](error_code error, std::size_t) {
    // After a failed write, read what is there: it may have the reason, such as a TLS alert.
    if (is_open() && !error) {
      writing = false;
      write();
    }
  };
  std::visit([&](auto& open) { asio::async_write(open, asio::buffer(output) + done, on_written); },
             *stream);
}

}  // namespace kv::rpc
