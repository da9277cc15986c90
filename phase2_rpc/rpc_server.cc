#include "phase2_rpc/rpc_server.h"

#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <condition_variable>
#include <cstring>
#include <map>
#include <mutex>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "common/core/check.h"
#include "common/host/descriptor.h"
#include "common/host/thread_name.h"
#include "common/wire/logfmt.h"
#include "phase2_rpc/cluster_secret.h"
#include "phase2_rpc/loop_turns.h"
#include "phase2_rpc/open_socket.h"
#include "phase2_rpc/server_connection.h"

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
  /// One thread with its loop and connections. Only the thread uses them, except for `loop`.
  struct LoopContext {
    explicit LoopContext(Impl& server)
        : loop(1),
          turns(loop, server.options.spin),
          clients(loop),
          timer(loop),
          world{.loop = loop,
                .turns = turns,
                .clients = clients,
                .gate = std::make_shared<AnswerGate>(loop),
                .dispatcher = server.dispatcher,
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
      for (const auto& [key, held] : open) {
        all.push_back(held.first);
      }
      for (const auto& connection : all) {
        act(*connection);
      }
    }

    asio::io_context loop;
    LoopTurns turns;
    ClientTurns clients;
    asio::steady_timer timer;
    ConnectionWorld world;
    std::map<ServerConnection*, std::pair<std::shared_ptr<ServerConnection>, std::string>> open;
    std::thread thread;
    bool leaving = false;
    bool closed = false;
  };

  Impl(const Options& its_options, Dispatcher& its_dispatcher, Notice its_notice)
      : options(its_options), dispatcher(its_dispatcher), notice(std::move(its_notice)) {
    check(options.threads > 0);
    for (std::size_t i = 0; i < options.threads; ++i) {
      contexts.push_back(std::make_unique<LoopContext>(*this));
    }
    acceptor.emplace(contexts.front()->loop);
    accept_timer.emplace(contexts.front()->loop);
  }

  std::string listen();
  void accept();
  void accept_waiting();
  void take(int descriptor);
  void adopt(LoopContext& context, int descriptor, bool for_peers);
  void forget(LoopContext& context, ServerConnection& connection, const std::string& why);
  void tick(LoopContext& context);
  void leave(LoopContext& context);
  void close_all(LoopContext& context);
  ServerCore::Options core_options() const;

  const Options options;
  const Bytes memory_of_this_boot = draw_nonce();
  Dispatcher& dispatcher;
  const Notice notice;
  std::shared_ptr<asio::ssl::context> tls;
  std::vector<std::unique_ptr<LoopContext>> contexts;
  std::optional<tcp::acceptor> acceptor;
  tcp protocol = tcp::v4();  // of the acceptor
  std::optional<asio::steady_timer> accept_timer;
  std::size_t next_context = 0;
  bool stopped = false;

  std::atomic<std::uint64_t> connections{0};
  std::atomic<std::uint64_t> connections_ever{0};
  std::atomic<std::uint64_t> accepted{0};
  std::atomic<std::uint64_t> refused{0};
  std::atomic<std::uint64_t> dropped{0};
  std::atomic<std::uint64_t> calls_refused{0};
  std::atomic<std::uint64_t> bytes_in{0};
  std::atomic<std::uint64_t> bytes_out{0};

  std::mutex mutex;  // only for waiting until the last connection is closed
  std::condition_variable none_left;
};

RpcServer::RpcServer(const Options& options, Dispatcher& dispatcher, Notice notice)
    : impl_(std::make_unique<Impl>(options, dispatcher, std::move(notice))) {}

RpcServer::~RpcServer() {
  stop(Duration::zero());
}

// --- starting ------------------------------------------------------------------------------------

std::string RpcServer::bind() {
  std::string why;
  if (impl_->options.tls.wanted()) {
    impl_->tls = host::open_tls(impl_->options.tls, host::TlsSide::server, why);
    if (!impl_->tls) {
      return why;
    }
  }
  return impl_->listen();
}

std::string RpcServer::start() {
  std::string why = impl_->acceptor->is_open() ? std::string{} : bind();
  if (!why.empty()) {
    return why;
  }
  impl_->accept();
  for (auto& context : impl_->contexts) {
    impl_->tick(*context);
    context->thread = std::thread{[&context = *context] {
      host::name_this_thread("rpc");
      context.world.gate->i_am_the_loop();
      context.turns.run();
    }};
  }
  return {};
}

std::string RpcServer::Impl::listen() {
  std::string why;
  for (const host::SocketAddress& address :
       host::resolve(options.listen, SOCK_STREAM, host::Purpose::listen, why)) {
    why = host::why_not_in_plain(address, options.tls, options.insecure);
    if (!why.empty()) {
      return why;
    }
    tcp::endpoint endpoint;
    endpoint.resize(address.length);
    std::memcpy(endpoint.data(), address.get(), address.length);
    boost::system::error_code error;
    open_socket(*acceptor, endpoint.protocol(), error);
    if (error) {
      return "cannot open a socket: " + error.message();
    }
    acceptor->set_option(tcp::acceptor::reuse_address{true}, error);
    acceptor->bind(endpoint, error);
    if (!error) {
      acceptor->listen(asio::socket_base::max_listen_connections, error);
      acceptor->non_blocking(true, error);  // a waiting client may be gone before it is accepted
    }
    if (!error) {
      protocol = endpoint.protocol();
      return {};
    }
    why = "cannot serve RPC at " + host::to_text(as_endpoint(endpoint)) + ": " + error.message();
    acceptor->close(error);
  }
  return why;
}

host::Endpoint RpcServer::address() const {
  boost::system::error_code error;
  const tcp::endpoint bound = impl_->acceptor->local_endpoint(error);
  check(!error);
  return as_endpoint(bound);
}

// --- connections ---------------------------------------------------------------------------------

void RpcServer::Impl::accept() {
  acceptor->async_wait(tcp::acceptor::wait_read, [this](boost::system::error_code error) {
    if (!error && acceptor->is_open()) {
      accept_waiting();
    }
  });
}

/// Accepts all waiting clients, up to a limit. On a busy loop, one in each turn would take seconds.
void RpcServer::Impl::accept_waiting() {
  for (int i = 0; i < accepted_at_once_max; ++i) {
    const int descriptor = ::accept4(acceptor->native_handle(), nullptr, nullptr, SOCK_CLOEXEC);
    if (descriptor >= 0) {
      take(descriptor);
    } else if (errno == EAGAIN) {
      break;
    } else if (errno != EINTR && errno != ECONNABORTED) {
      // Most likely there are no descriptors left. An immediate retry would only use processor
      // time.
      notice(Level::warn, wire::LogFields{}
                              .add("event", "accept_failed")
                              .add("why", std::system_category().message(errno))
                              .text());
      accept_timer->expires_after(accept_retry_interval);
      accept_timer->async_wait([this](boost::system::error_code cancelled) {
        if (!cancelled) {
          accept();
        }
      });
      return;
    }
  }
  accept();
}

void RpcServer::Impl::take(int descriptor) {
  const std::uint64_t open = connections.load();
  const bool descriptors_left = host::is_for_peers(descriptor);
  if (open >= options.connections_max + options.peer_connections_max || !descriptors_left) {
    ::close(descriptor);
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
  const bool for_peers = open >= options.connections_max || !host::is_for_clients(descriptor);
  asio::post(context.loop,
             [this, &context, descriptor, for_peers] { adopt(context, descriptor, for_peers); });
}

ServerCore::Options RpcServer::Impl::core_options() const {
  ServerCore::Options core = options.core;
  if (core.memory.empty()) {
    core.memory = memory_of_this_boot;
  }
  if (!options.secret.empty()) {
    core.nonce = draw_nonce();
    core.verify = [secret = options.secret, nonce = core.nonce](ByteView proof) {
      return secret_is_proved(secret, nonce, proof);
    };
  }
  return core;
}

void RpcServer::Impl::adopt(LoopContext& context, int descriptor, bool for_peers) {
  boost::system::error_code error;
  tcp::socket socket{context.loop, protocol, descriptor};
  const Caller caller{.address = host::to_text(as_endpoint(socket.remote_endpoint(error))),
                      .connection = ++connections_ever};
  const auto closed = [this, &context](ServerConnection& connection, const std::string& why) {
    forget(context, connection, why);
  };
  std::shared_ptr<ServerConnection> connection;
  if (tls) {
    connection = std::make_shared<StreamConnection<TlsStream>>(TlsStream{std::move(socket), *tls},
                                                               context.world, core_options(),
                                                               caller, for_peers, closed);
  } else {
    connection = std::make_shared<StreamConnection<PlainStream>>(
        std::move(socket), context.world, core_options(), caller, for_peers, closed);
  }
  context.open.emplace(connection.get(), std::pair{connection, caller.address});
  if (context.closed) {
    connection->close({});
    return;
  }
  connection->start();
  if (context.leaving) {
    connection->go_away();
  }
}

void RpcServer::Impl::forget(LoopContext& context, ServerConnection& connection,
                             const std::string& why) {
  const auto found = context.open.find(&connection);
  check(found != context.open.end());
  if (!why.empty()) {
    ++dropped;
    const Level level = why == secret_unknown ? Level::warn : Level::info;
    notice(level, wire::LogFields{}
                      .add("event", "rpc_dropped")
                      .add("from", found->second.second)
                      .add("why", why)
                      .text());
  }
  // Not destroyed here, because this connection is the caller.
  asio::post(context.loop, [kept = std::move(found->second.first)] {});
  context.open.erase(found);
  if (--connections == 0) {
    const std::lock_guard lock{mutex};
    none_left.notify_all();
  }
}

void RpcServer::Impl::tick(LoopContext& context) {
  context.timer.expires_after(tick_interval);
  context.timer.async_wait([this, &context](boost::system::error_code cancelled) {
    if (cancelled || context.closed) {
      return;  // if it was due already when it was cancelled, there is no error
    }
    context.each([now = host::run_now()](ServerConnection& connection) { connection.tick(now); });
    tick(context);
  });
}

// --- stopping ------------------------------------------------------------------------------------

void RpcServer::Impl::leave(LoopContext& context) {
  context.leaving = true;
  context.each([](ServerConnection& connection) { connection.go_away(); });
}

void RpcServer::Impl::close_all(LoopContext& context) {
  context.closed = true;
  while (!context.open.empty()) {
    const std::shared_ptr<ServerConnection> connection = context.open.begin()->second.first;
    connection->close({});
  }
  context.timer.cancel();
}

void RpcServer::stop(Duration patience) {
  if (std::exchange(impl_->stopped, true) || !impl_->contexts.front()->thread.joinable()) {
    return;
  }
  Impl& impl = *impl_;
  asio::post(impl.contexts.front()->loop, [&impl] {
    boost::system::error_code ignored;  // it is closed in any case
    impl.acceptor->close(ignored);
    impl.accept_timer->cancel();
  });
  for (auto& context : impl.contexts) {
    asio::post(context->loop, [&impl, &context = *context] { impl.leave(context); });
  }
  {
    std::unique_lock lock{impl.mutex};
    impl.none_left.wait_for(lock, patience, [&] { return impl.connections.load() == 0; });
  }
  for (auto& context : impl.contexts) {
    asio::post(context->loop, [&impl, &context = *context] { impl.close_all(context); });
  }
  for (auto& context : impl.contexts) {
    context->thread.join();
    context->world.gate->shut();
  }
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
