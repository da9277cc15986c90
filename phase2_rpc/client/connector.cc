#include "phase2_rpc/client/connector.h"

#include <algorithm>
#include <utility>

#include "common/core/bounded_time.h"
#include "common/os/clock.h"
#include "common/wire/logfmt.h"
#include "phase2_rpc/callbacks.h"
#include "phase2_rpc/transport/cluster_secret.h"

namespace kv::rpc {
namespace {

// A list needs a short connect timeout, but a server may be too slow for it. So the timeout doubles
// after each failed round of the list, up to eight times its value.
constexpr std::size_t doublings_max = 3;

}  // namespace

Connector::Connector(Owner& stub, const RpcClient::Options& options, RpcLoop& loop, Random& random,
                     RpcClient::Notice notice)
    : stub_(stub),
      options_(options),
      notice_(std::move(notice)),
      drive_(loop.drive()),
      loop_(loop.io()),
      runner_(loop.runner()),
      random_(random),
      core_options_(options.core),
      dialer_(loop_),
      back_off_(options.back_off) {
  if (options.servers.empty()) {
    status_.why_unusable = "the RPC client's option servers is empty";
  } else if (options.core.calls_in_flight_max == 0) {
    status_.why_unusable = "the RPC client's option calls_in_flight_max must be at least 1";
  } else if (auto tls = host::choose_tls(options.tls, host::TlsSide::client, options.tls_context)) {
    tls_ = std::move(*tls);
  } else {
    status_.why_unusable = tls.error().message;
  }
  if (!options.secret.empty()) {
    core_options_.prove = [this](ByteView nonce) { return prove_secret(options_.secret, nonce); };
  }
  if (!options.password.empty()) {
    core_options_.prove_password = [this](ByteView nonce) {
      return prove_secret(options_.password, nonce, password_purpose);
    };
  }
}

// --- dialling ------------------------------------------------------------------------------------

void Connector::connect() {
  const Instant now = host::run_now();
  if (closing_ || current_ || now < next_dial_at_ || !status_.why_unusable.empty()) {
    return;
  }
  const std::size_t rounds = failed_dials_ / options_.servers.size();
  hello_deadline_ =
      now + bounded(options_.connect_timeout) * (1 << std::min(rounds, doublings_max));
  current_ = std::make_shared<ClientConnection>(stub_.shared_from_this(), loop_, runner_);
  // The connection keeps the stub alive, and the stub owns this connector.
  const auto on_dialed = [this, connection = current_](Result<Dialer::Connected> dialed) {
    if (!dialed) {
      connection->close(dialed.error());
      return;
    }
    connection->open(std::move(dialed->socket), tls_.get(), options_.servers[server_].host,
                     core_options_, dialed->is_last_address && may_send_before_hello());
  };
  // Each round begins with another address of a name. The dial has no timeout of its own, because
  // hello_deadline_ covers the look-up, the connect, the TLS handshake and the hello.
  dialer_.dial({.server = options_.servers[server_], .first_address = rounds}, on_dialed);
}

/// A server that has not said hello may be frozen, may refuse our certificate (TLS 1.3), or may not
/// have our proof of the secret yet. So calls wait for the hello. A single server that asks for no
/// credentials gets them at once: the protocol allows it, and it saves a round trip.
bool Connector::may_send_before_hello() const {
  return options_.servers.size() == 1 && !tls_ && !core_options_.prove &&
         !core_options_.prove_password && !options_.waits_for_hello;
}

void Connector::move_to_next_server() {
  check(current_ != nullptr);
  current_.reset();
  status_.connected = false;
  server_ = (server_ + 1) % options_.servers.size();
  next_dial_at_ = host::run_now() + back_off_.next(random_);
}

// --- events of the connections -------------------------------------------------------------------

/// Only the hello proves that the server runs. Its kernel accepts connections even if it is frozen.
void Connector::on_hello(const ClientCore& core) {
  status_.server_memory = core.server_memory();
  status_.connected = true;
  ++status_.hellos;
  status_.last_failure.reset();
  failed_dials_ = 0;
  back_off_.reset();
}

void Connector::on_server_stopping(const ClientConnection& connection) {
  if (&connection == current_.get()) {
    draining_.push_back(current_);
    move_to_next_server();
  }
}

void Connector::on_close(const ClientConnection& connection, bool was_ready, const Error& error) {
  const host::Endpoint& server = options_.servers[server_];
  status_.last_failure = error;
  status_.answers_unasked += connection.answers_unasked();
  if (&connection == current_.get()) {
    dialer_.cancel();
    move_to_next_server();
  } else {
    std::erase_if(draining_, [&](const auto& other) { return other.get() == &connection; });
  }
  if (!closing_ && !was_ready) {
    ++failed_dials_;
    // This comes last, because the Notice may destroy the client.
    send_notice(notice_, Level::warn,
                wire::LogFields{}
                    .add(wire::Event::rpc_unreachable)
                    .add("server", host::to_text(server))
                    .add("why", error.message)
                    .text());
  }
}

std::string Connector::why_no_answer() const {
  const std::optional<Error>& last = status_.last_failure;
  return "no server answered in time" + (last ? ", last failure: " + last->message : "");
}

// --- work on the connections ---------------------------------------------------------------------

void Connector::flush(const ClientConnection* except) const {
  if (current_ && current_.get() != except) {
    current_->write();
  }
}

/// Returns a copy, because a connection may close while the caller goes through the list.
Connector::Connections Connector::open_connections() const {
  Connections open = draining_;
  if (current_ && current_->is_open()) {
    open.push_back(current_);
  }
  return open;
}

Instant Connector::wake_at(bool calls_wait) const {
  Instant due = current_ && current_->is_open() ? current_->core().wake_at() : never;
  for (const auto& connection : draining_) {
    due = std::min(due, connection->core().wake_at());
  }
  if (current_) {
    return current_->has_hello_deadline() ? std::min(due, hello_deadline_) : due;
  }
  return calls_wait ? std::min(due, next_dial_at_) : due;
}

void Connector::tick(Instant now) {
  for (const auto& connection : open_connections()) {
    connection->tick(now);
  }
  if (current_ && current_->has_hello_deadline() && now >= hello_deadline_) {
    current_->close(current_->is_open() ? error_of(FailureReason::no_hello)
                                        : Error{why_no_connection});
  }
}

bool Connector::was_unwatched(Instant now) const {
  return drive_ == RpcLoop::Drive::caller && now - last_input_at_ >= options_.silence_trusted;
}

void Connector::detect_hang_up(Instant now) const {
  if (was_unwatched(now) && takes_calls()) {
    current_->detect_hang_up();
  }
}

void Connector::cancel_calls(const std::vector<CallNumber>& numbers) const {
  for (const auto& connection : open_connections()) {
    connection->cancel_calls(numbers);
  }
}

void Connector::close() {
  closing_ = true;
  while (!draining_.empty()) {
    draining_.back()->close({why_client_closes});
  }
  if (current_) {
    current_->close({why_client_closes});
  }
}

}  // namespace kv::rpc
