#include "phase2_rpc/server/rpc_server.h"

#include <sys/socket.h>

#include <atomic>
#include <cerrno>
#include <condition_variable>
#include <exception>
#include <list>
#include <map>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "common/core/check.h"
#include "common/core/mutex.h"
#include "common/core/result.h"
#include "common/kv/failure_reason.h"
#include "common/os/net/listen.h"
#include "common/os/process/descriptor.h"
#include "common/os/process/thread_name.h"
#include "common/wire/logfmt.h"
#include "phase2_rpc/server/server_connection.h"
#include "phase2_rpc/transport/cluster_secret.h"
#include "phase2_rpc/transport/loop_runner.h"

namespace kv::rpc {
namespace {

constexpr auto tick_interval = std::chrono::milliseconds{100};
constexpr auto accept_retry_interval = std::chrono::milliseconds{100};
constexpr int accepted_at_once_max = 64;

host::Endpoint as_endpoint(const tcp::endpoint& endpoint) {
  return {.host = endpoint.address().to_string(), .port = endpoint.port()};
}

}  // namespace

struct RpcServer::Impl {
  /// The socket at one address of the port.
  struct Listener {
    Listener(asio::io_context& loop, int family)
        : protocol(family == AF_INET6 ? tcp::v6() : tcp::v4()), acceptor(loop), retry_timer(loop) {}

    const tcp protocol;
    tcp::acceptor acceptor;
    asio::steady_timer retry_timer;
  };

  /// One thread with its loop and connections. Only the thread uses them, except for `loop`.
  struct LoopContext {
    explicit LoopContext(Impl& server)
        : loop(1),
          runner(loop, server.options.spin),
          clients(loop),
          timer(loop),
          shared{.loop = loop,
                 .turns = runner,
                 .clients = clients,
                 .gate = std::make_shared<AnswerGate>(loop),
                 .dispatcher = server.dispatcher,
                 .tls = server.tls.get(),
                 .output_bytes_max = server.options.output_bytes_max,
                 .write_patience = server.options.write_patience,
                 .hello_patience = server.options.hello_patience,
                 .refused = server.refused,
                 .calls_refused = server.calls_refused,
                 .bytes_in = server.bytes_in,
                 .bytes_out = server.bytes_out} {}

    /// `act` may close connections, which changes `open`.
    void each(const auto& act) {
      std::vector<std::shared_ptr<ServerConnection>> all;
      all.reserve(open.size());
      for (const auto& [key, connection] : open) {
        all.push_back(connection);
      }
      for (const auto& connection : all) {
        act(*connection);
      }
    }

    asio::io_context loop;
    LoopRunner runner;
    ClientScheduler clients;
    asio::steady_timer timer;
    ConnectionContext shared;
    std::map<ServerConnection*, std::shared_ptr<ServerConnection>> open;
    std::thread thread;
    bool closed = false;
  };

  Impl(const Options& its_options, Dispatcher& its_dispatcher, Notice its_notice)
      : options(its_options), dispatcher(its_dispatcher), notice(std::move(its_notice)) {
    check(options.threads > 0);
  }

  Result<> open_tls();
  Result<> listen();
  void open_loops(std::vector<host::Descriptor> sockets);
  void start_threads();
  void accept(Listener& listener);
  void accept_waiting(Listener& listener);
  void accept_later(Listener& listener, const std::string& why);
  void note_accept_failure(const std::string& why) const;
  void take(host::Descriptor descriptor, const tcp& protocol);
  void adopt(LoopContext& context, host::Descriptor descriptor, const tcp& protocol,
             bool for_peers);
  void count_closed();
  void forget(LoopContext& context, ServerConnection& connection, const std::string& why);
  void tick(LoopContext& context);
  void stop_accepting();
  void close_all(LoopContext& context);
  void join();
  ServerCore::Options core_options() const;
  std::string secret() const {
    return options.credentials ? options.credentials->peer_secret() : options.secret;
  }

  const Options options;
  const Bytes memory_of_this_boot = draw_nonce();
  Dispatcher& dispatcher;
  const Notice notice;
  std::shared_ptr<asio::ssl::context> tls;
  std::vector<std::unique_ptr<LoopContext>> contexts;
  std::list<Listener> listeners;  // on the first context's loop
  host::Endpoint address = host::endpoint_off;
  std::size_t next_context = 0;
  bool running = false;
  bool stopping = false;

  std::atomic<std::uint64_t> connections{0};
  std::atomic<std::uint64_t> connections_ever{0};
  std::atomic<std::uint64_t> accepted{0};
  std::atomic<std::uint64_t> refused{0};
  std::atomic<std::uint64_t> dropped{0};
  std::atomic<std::uint64_t> calls_refused{0};
  std::atomic<std::uint64_t> bytes_in{0};
  std::atomic<std::uint64_t> bytes_out{0};

  Mutex mutex;  // only for waiting until the last connection is closed
  std::condition_variable none_left;
  bool accepts QUINTET_GUARDED_BY(mutex) = true;
};

RpcServer::RpcServer(const Options& options, Dispatcher& dispatcher, Notice notice)
    : impl_(std::make_unique<Impl>(options, dispatcher, std::move(notice))) {}

RpcServer::~RpcServer() {
  stop(Duration::zero());
}

// --- starting ------------------------------------------------------------------------------------

std::string RpcServer::bind() {
  if (const Result<> tls = impl_->open_tls(); !tls) {
    return tls.error().message;
  }
  const Result<> listening = impl_->listen();
  return listening ? std::string{} : listening.error().message;
}

std::string RpcServer::start() {
  std::string why = impl_->listeners.empty() ? bind() : std::string{};
  if (!why.empty()) {
    return why;
  }
  try {
    impl_->start_threads();
  } catch (const std::exception& error) {
    impl_->join();
    impl_->listeners.clear();
    return std::string{"cannot start a thread for RPC: "} + error.what();
  }
  impl_->running = true;
  asio::post(impl_->contexts.front()->loop, [&impl = *impl_] {
    for (Impl::Listener& listener : impl.listeners) {
      impl.accept(listener);
    }
  });
  return {};
}

Result<> RpcServer::Impl::open_tls() {
  if (options.credentials) {
    tls = options.credentials->server_tls();
    return {};
  }
  if (!options.tls.wanted()) {
    return {};
  }
  auto opened = host::open_tls(options.tls, host::TlsSide::server);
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
    if (std::string why = host::why_not_in_plain(each, options.tls, options.insecure || tls);
        !why.empty()) {
      return Error{std::move(why)};
    }
  }
  sockets::OpenPort port = sockets::listen_at(*addresses);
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
  std::size_t started = 0;
  for (auto& context : contexts) {
    tick(*context);
    context->thread = std::thread{[&context = *context, number = ++started] {
      host::name_this_thread(("rpc-" + std::to_string(number)).c_str());
      context.shared.gate->bind_to_this_thread();
      context.runner.run();
    }};
  }
}

host::Endpoint RpcServer::address() const {
  check(!impl_->address.off);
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
  note_accept_failure(why);
  listener.retry_timer.expires_after(accept_retry_interval);
  listener.retry_timer.async_wait(
      [this, &listener](boost::system::error_code) { accept(listener); });
}

void RpcServer::Impl::note_accept_failure(const std::string& why) const {
  notice(Level::warn, wire::LogFields{}.add("event", "accept_failed").add("why", why).text());
}

void RpcServer::Impl::take(host::Descriptor descriptor, const tcp& protocol) {
  const std::uint64_t open = connections.load();
  const bool descriptors_left = host::is_for_peers(descriptor.number());
  if (open >= options.connections_max + options.peer_connections_max || !descriptors_left) {
    ++refused;
    wire::LogFields line;
    line.add("event", "connection_refused").add("connections_max", options.connections_max);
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
  const bool has_password = options.credentials && options.credentials->files().password_guards_all;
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
  boost::system::error_code error;
  tcp::socket socket{context.loop};
  socket.assign(protocol, descriptor.number(), error);
  if (error) {
    note_accept_failure(error.message());
    count_closed();
    return;
  }
  descriptor.release();
  // If the client has gone already, it has no address, and the first read ends the connection.
  Caller caller{.address = host::to_text(as_endpoint(socket.remote_endpoint(error))),
                .connection = ++connections_ever};
  const auto connection = std::make_shared<ServerConnection>(
      std::move(socket), context.shared, core_options(), std::move(caller), for_peers,
      [this, &context](ServerConnection& closed, const std::string& why) {
        forget(context, closed, why);
      });
  context.open.emplace(connection.get(), connection);
  connection->start();
}

void RpcServer::Impl::forget(LoopContext& context, ServerConnection& connection,
                             const std::string& why) {
  const auto found = context.open.find(&connection);
  check(found != context.open.end());
  if (!why.empty()) {
    ++dropped;
    const Level level =
        reason_in(why) == FailureReason::secret_is_unknown ? Level::warn : Level::info;
    wire::LogFields fields;
    fields.add("event", "rpc_dropped").add("from", connection.caller().address).add("why", why);
    notice(level,
           (connection.got_malformed_bytes() ? fields.add("malformed", "yes") : fields).text());
  }
  // The connection is our caller, so a later task destroys it.
  asio::post(context.loop, [kept = std::move(found->second)] {});
  context.open.erase(found);
  count_closed();
}

void RpcServer::Impl::count_closed() {
  if (--connections == 0) {
    const MutexLock lock{mutex};
    none_left.notify_all();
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

// --- stopping ------------------------------------------------------------------------------------

/// Runs on the loop that accepts, so every other loop gets its last connection before the go-away.
void RpcServer::Impl::stop_accepting() {
  for (Listener& listener : listeners) {
    accept_waiting(listener);           // their calls are refused; a reset would leave them unknown
    boost::system::error_code ignored;  // it is closed in any case
    listener.acceptor.close(ignored);
    listener.retry_timer.cancel();
  }
  for (auto& context : contexts) {
    asio::post(context->loop, [&context = *context] {
      context.each([](ServerConnection& connection) { connection.go_away(); });
    });
  }
  const MutexLock lock{mutex};
  accepts = false;
  none_left.notify_all();
}

void RpcServer::Impl::close_all(LoopContext& context) {
  context.closed = true;
  context.each([](ServerConnection& connection) { connection.close({}); });
  context.timer.cancel();
}

/// Closes all connections, and ends the threads that run.
void RpcServer::Impl::join() {
  for (auto& context : contexts) {
    asio::post(context->loop, [this, &context = *context] { close_all(context); });
  }
  for (auto& context : contexts) {
    if (context->thread.joinable()) {
      context->thread.join();
    }
    context->shared.gate->shut();
  }
}

void RpcServer::dismiss_clients() {
  for (auto& context : impl_->contexts) {
    asio::post(context->loop, [&context = *context] {
      context.shared.clients_dismissed = true;
      context.each([](ServerConnection& connection) {
        if (connection.is_of_a_client()) {
          connection.go_away();
        }
      });
    });
  }
}

void RpcServer::begin_stop() {
  if (impl_->running && !std::exchange(impl_->stopping, true)) {
    asio::post(impl_->contexts.front()->loop, [&impl = *impl_] { impl.stop_accepting(); });
  }
}

void RpcServer::stop(Duration timeout) {
  begin_stop();
  Impl& impl = *impl_;
  if (!std::exchange(impl.running, false)) {
    return;
  }
  {
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    MutexLock lock{impl.mutex};
    impl.none_left.wait(lock, [&]() QUINTET_REQUIRES(impl.mutex) { return !impl.accepts; });
    impl.none_left.wait_until(lock, deadline, [&] { return impl.connections.load() == 0; });
  }
  impl.join();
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
