#include "phase2_rpc/server/rpc_server.h"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <exception>
#include <limits>
#include <system_error>
#include <utility>
#include <vector>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>

#include "common/core/check.h"
#include "common/core/result.h"
#include "common/core/secret_text.h"
#include "common/os/guest/forks.h"
#include "common/os/net/listen.h"
#include "common/os/process/descriptor.h"
#include "common/os/process/thread_name.h"
#include "common/wire/logfmt.h"
#include "phase2_rpc/server/rpc_server_impl.h"
#include "phase2_rpc/server/server_connection.h"
#include "phase2_rpc/transport/cluster_secret.h"

namespace kv::rpc {
namespace {

constexpr auto tick_interval = std::chrono::milliseconds{100};
constexpr auto accept_retry_interval = std::chrono::milliseconds{100};
constexpr int accepted_at_once_max = 64;
constexpr const char* why_started = "this RPC server was started before, and a server runs once";

host::Endpoint as_endpoint(const tcp::endpoint& endpoint) {
  return {.host = endpoint.address().to_string(), .port = endpoint.port()};
}

/// SIZE_MAX may stand for "no limit", so sums of limits must not overflow.
RpcServer::Options with_bounded_limits(RpcServer::Options options) {
  for (std::size_t* limit :
       {&options.connections_max, &options.peer_connections_max, &options.output_bytes_max}) {
    *limit = std::min(*limit, std::numeric_limits<std::size_t>::max() / 2);
  }
  return options;
}

}  // namespace

RpcServer::RpcServer(const Options& options, Dispatcher& dispatcher, Notice notice)
    : impl_(std::make_shared<Impl>(with_bounded_limits(options), dispatcher, std::move(notice))) {}

// --- starting ------------------------------------------------------------------------------------

Result<> RpcServer::bind() {
  Impl& impl = *impl_;
  if (impl.started) {  // before the lock: a stop may hold it while it waits for this thread
    return Error{why_started};
  }
  const MutexLock lock{impl.mutex};
  return impl.bind();
}

std::string RpcServer::start() {
  Impl& impl = *impl_;
  if (impl.started) {
    return why_started;
  }
  const MutexLock lock{impl.mutex};
  if (const Result<> bound = impl.bind(); !bound) {
    return bound.error().message;
  }
  try {
    impl.start_threads();
  } catch (const std::exception& error) {
    impl.close_loops();
    impl.join();
    impl.listeners.clear();
    return std::string{"cannot start a thread for RPC: "} + error.what();
  }
  impl.started = true;
  asio::post(impl.contexts.front()->loop, [&impl] {
    for (Impl::Listener& listener : impl.listeners) {
      impl.accept(listener);
    }
  });
  return {};
}

Result<> RpcServer::Impl::bind() {
  if (started) {
    return Error{why_started};
  }
  if (!listeners.empty()) {
    return {};
  }
  if (options.threads == 0) {
    return Error{"the RPC server's option threads must be at least 1"};
  }
  if (options.core.calls_in_flight_max == 0) {
    return Error{"the RPC server's option calls_in_flight_max must be at least 1"};
  }
  if (Result<> usable = check_secret(); !usable) {
    return usable;
  }
  const Result<> opened = open_tls();
  return opened ? listen() : opened;
}

/// A secret from a file comes first, because a reload may change it.
std::string RpcServer::Impl::secret() const {
  const bool is_from_credentials =
      options.credentials &&
      (options.secret.empty() || !options.credentials->files().secret.empty());
  return is_from_credentials ? options.credentials->peer_secret() : options.secret;
}

Result<> RpcServer::Impl::check_secret() const {
  if (options.secret.empty() || !options.credentials) {
    return {};
  }
  if (options.secret != secret()) {
    return Error{"the options secret and credentials have different secrets: give only one"};
  }
  if (options.credentials->has_password() &&
      share_a_value(options.secret, options.credentials->password())) {
    return Error{"the option secret is the password too, so every caller would be trusted"};
  }
  return {};
}

Result<> RpcServer::Impl::open_tls() {
  auto opened = host::choose_tls(options.tls, host::TlsSide::server,
                                 options.credentials ? options.credentials->server_tls() : nullptr);
  if (!opened) {
    return opened.error();
  }
  tls = std::move(*opened);
  return {};
}

Result<> RpcServer::Impl::listen() {
  const auto addresses = host::resolve(options.listen, SOCK_STREAM, host::Purpose::listen);
  if (!addresses) {
    return addresses.error();
  }
  for (const host::SocketAddress& each : *addresses) {
    if (auto allowed = host::check_plain_allowed(each, {}, options.insecure || tls); !allowed) {
      return allowed.error();
    }
  }
  host::OpenPort port = host::listen_at(*addresses);
  if (port.sockets.empty()) {
    const std::error_code code{port.error, std::system_category()};
    return Error{"cannot serve RPC at " + host::to_text(port.failed_at) + ": " + code.message(),
                 code};
  }
  try {
    open_loops(std::move(port.sockets));
  } catch (const boost::system::system_error& error) {
    listeners.clear();
    contexts.clear();
    return Error{"cannot make an event loop for RPC: " + error.code().message()};
  }
  return {};
}

/// Throws if the process has too few descriptors, because Asio's constructors do.
void RpcServer::Impl::open_loops(std::vector<host::Descriptor> sockets) {
  contexts.clear();
  for (std::size_t i = 0; i < options.threads; ++i) {
    contexts.push_back(std::make_unique<LoopContext>(*this));
  }
  for (host::Descriptor& socket : sockets) {
    Listener& listener =
        listeners.emplace_back(contexts.front()->loop, host::address_of(socket.number()).family());
    listener.acceptor.assign(listener.protocol, socket.number());
    socket.release();
  }
  address = as_endpoint(listeners.front().acceptor.local_endpoint());
}

void RpcServer::Impl::start_threads() {
  for (Listener& listener : listeners) {  // only now: a daemon may fork between bind() and start()
    host::close_on_fork(listener.acceptor.native_handle());
  }
  std::size_t count = 0;
  for (auto& context : contexts) {
    tick(*context);
    context->thread.start([self = shared_from_this(), &context = *context, number = ++count] {
      host::name_this_thread(("rpc-" + std::to_string(number)).c_str());
      context.shared.gate->bind_to_this_thread();
      context.runner.run();
    });
  }
}

host::Endpoint RpcServer::address() const {
  return impl_->address;
}

// --- connections ---------------------------------------------------------------------------------

void RpcServer::Impl::accept(Listener& listener) {
  if (!listener.acceptor.is_open()) {
    return;
  }
  listener.acceptor.async_wait(
      tcp::acceptor::wait_read, [this, &listener](boost::system::error_code error) {
        if (listener.acceptor.is_open()) {
          error ? accept_later(listener, error.message()) : accept_waiting(listener);
        }
      });
}

/// Accepts all waiting clients, up to a limit. A busy loop that took one for each event would
/// need seconds.
void RpcServer::Impl::accept_waiting(Listener& listener) {
  for (int i = 0; i < accepted_at_once_max; ++i) {
    const int descriptor =
        ::accept4(listener.acceptor.native_handle(), nullptr, nullptr, SOCK_CLOEXEC);
    if (descriptor >= 0) {
      take(host::Descriptor{descriptor}, listener.protocol);
    } else if (errno == EAGAIN) {
      break;
    } else if (errno != EINTR && errno != ECONNABORTED) {
      accept_later(listener, std::system_category().message(errno));
      return;
    }
  }
  accept(listener);
}

/// Most likely there are no descriptors left. An immediate retry would only use processor time.
void RpcServer::Impl::accept_later(Listener& listener, const std::string& why) {
  log_accept_failure(why);
  listener.retry_timer.expires_after(accept_retry_interval);
  listener.retry_timer.async_wait(
      [this, &listener](boost::system::error_code) { accept(listener); });
}

void RpcServer::Impl::log_accept_failure(const std::string& why) const {
  notice(Level::warn, wire::LogFields{}.add(wire::Event::accept_failed).add("why", why).text());
}

void RpcServer::Impl::take(host::Descriptor descriptor, const tcp& protocol) {
  const std::uint64_t open = connections.load();
  const bool descriptors_left = host::is_for_peers(descriptor.number());
  if (open >= options.connections_max + options.peer_connections_max || !descriptors_left) {
    ++refused;
    wire::LogFields line;
    line.add(wire::Event::connection_refused).add("connections_max", options.connections_max);
    if (!descriptors_left) {
      line.add("why", "few descriptors are left");
    }
    notice(Level::warn, line.text());
    return;
  }
  ++accepted;
  ++connections;
  LoopContext& context = *contexts[next_context++ % contexts.size()];
  const bool for_peers =
      open >= options.connections_max || !host::is_for_clients(descriptor.number());
  asio::post(context.loop,
             [this, &context, descriptor = std::move(descriptor), protocol, for_peers]() mutable {
               adopt(context, std::move(descriptor), protocol, for_peers);
             });
}

ServerCore::Options RpcServer::Impl::core_options() const {
  ServerCore::Options core = options.core;
  if (core.memory.empty()) {
    core.memory = memory_of_this_boot;
  }
  const bool has_password = options.credentials && options.credentials->has_password();
  const bool has_secret = !secret().empty();
  if (has_secret || has_password) {
    core.nonce = draw_nonce();
  }
  // A proof is checked against the credentials of the moment when it arrives, not of the accept.
  if (has_secret) {
    core.verify = [this, nonce = core.nonce](ByteView proof) {
      return secret_is_proved(secret(), nonce, proof);
    };
  }
  if (has_password) {
    core.verify_password = [this, nonce = core.nonce](ByteView proof) {
      return secret_is_proved(options.credentials->password(), nonce, proof, password_purpose);
    };
  }
  return core;
}

void RpcServer::Impl::adopt(LoopContext& context, host::Descriptor descriptor, const tcp& protocol,
                            bool for_peers) {
  if (context.closed) {
    count_closed();
    return;
  }
  boost::system::error_code error;
  tcp::socket socket{context.loop};
  socket.assign(protocol, descriptor.number(), error);
  if (error) {
    log_accept_failure(error.message());
    count_closed();
    return;
  }
  descriptor.release();
  // If the client has gone already, it has no address, and the first read ends the connection.
  Caller caller{.address = host::to_text(as_endpoint(socket.remote_endpoint(error))),
                .connection = ++connections_ever};
  const auto connection = std::make_shared<ServerConnection>(
      std::move(socket), context.shared, core_options(), std::move(caller), for_peers,
      [this, &context](ServerConnection& closed, const std::optional<Error>& why) {
        forget(context, closed, why);
      });
  context.open.emplace(connection.get(), connection);
  connection->start();
}

void RpcServer::Impl::forget(LoopContext& context, ServerConnection& connection,
                             const std::optional<Error>& error) {
  const auto found = context.open.find(&connection);
  check(found != context.open.end());
  if (error) {
    ++dropped;
    // A client with another secret is mostly a replica. It stays outside until an operator acts.
    const Level level = error->code == FailureReason::secret_is_unknown ? Level::warn : Level::info;
    wire::LogFields fields;
    fields.add(wire::Event::rpc_dropped)
        .add("from", connection.caller().address)
        .add("why", error->message);
    notice(level,
           (connection.got_malformed_bytes() ? fields.add("malformed", "yes") : fields).text());
  }
  // The connection is our caller, so a later task destroys it.
  asio::post(context.loop, [kept = std::move(found->second)] {});
  context.open.erase(found);
  count_closed();
}

void RpcServer::Impl::count_closed() {
  --connections;
  if (!accepts && connections == 0) {  // in this order: until then, the count may rise again
    close_loops();
  }
}

void RpcServer::Impl::tick(LoopContext& context) {
  context.timer.expires_after(tick_interval);
  context.timer.async_wait([this, &context](boost::system::error_code cancelled) {
    if (cancelled || context.closed) {
      return;  // a timer that was already due when it was cancelled reports no error
    }
    context.each([now = host::run_now()](ServerConnection& connection) { connection.tick(now); });
    tick(context);
  });
}

ServerCounts RpcServer::counts() const {
  return {.connections = impl_->connections,
          .accepted = impl_->accepted,
          .refused = impl_->refused,
          .dropped = impl_->dropped,
          .calls_refused = impl_->calls_refused,
          .bytes_in = impl_->bytes_in,
          .bytes_out = impl_->bytes_out};
}

}  // namespace kv::rpc
