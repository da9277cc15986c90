// The inside of an RpcServer. rpc_server.cc starts it and accepts connections, and
// rpc_server_stop.cc ends it.
//
// Only for files that include Asio.
#pragma once

#include <atomic>
#include <list>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include "common/core/mutex.h"
#include "common/core/result.h"
#include "common/core/transformed.h"
#include "common/os/process/descriptor.h"
#include "phase2_rpc/callbacks.h"
#include "phase2_rpc/server/rpc_server.h"
#include "phase2_rpc/server/server_connection.h"
#include "phase2_rpc/transport/cluster_secret.h"
#include "phase2_rpc/transport/loop_runner.h"
#include "phase2_rpc/transport/owned_thread.h"

namespace kv::rpc {

struct RpcServer::Impl : std::enable_shared_from_this<Impl> {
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
          stop_timer(loop, asio::steady_timer::time_point::max()),
          shared{.loop = loop,
                 .turns = runner,
                 .clients = clients,
                 .gate = std::make_shared<AnswerGate>(loop),
                 .dispatcher = server.dispatcher,
                 .tls = server.tls.get(),
                 .output_bytes_max = server.options.output_bytes_max,
                 .write_timeout = server.options.write_timeout,
                 .hello_timeout = server.options.hello_timeout,
                 .refused = server.refused,
                 .calls_refused = server.calls_refused,
                 .bytes_in = server.bytes_in,
                 .bytes_out = server.bytes_out} {}

    /// `act` may close connections, which changes `open`.
    void each(const auto& act) {
      const auto all = transformed(open, [](const auto& entry) { return entry.second; });
      for (const auto& connection : all) {
        act(*connection);
      }
    }

    asio::io_context loop;
    LoopRunner runner;
    ClientScheduler clients;
    asio::steady_timer timer;
    asio::steady_timer stop_timer;  // only the loop that accepts sets it
    ConnectionContext shared;
    std::map<ServerConnection*, std::shared_ptr<ServerConnection>> open;
    OwnedThread thread;
    bool closed = false;
  };

  Impl(Options its_options, Dispatcher& its_dispatcher, Notice its_notice)
      : options(std::move(its_options)),
        dispatcher(its_dispatcher),
        dispatcher_core(its_dispatcher.core_),
        user_notice(std::move(its_notice)) {}

  Result<> bind() QUINTET_REQUIRES(mutex);
  Result<> check_secret() const;
  Result<> open_tls();
  Result<> listen();
  void open_loops(std::vector<host::Descriptor> sockets);
  void start_threads();
  void accept(Listener& listener);
  void accept_waiting(Listener& listener);
  void accept_later(Listener& listener, const std::string& why);
  void log_accept_failure(const std::string& why) const;
  void take(host::Descriptor descriptor, const tcp& protocol);
  void adopt(LoopContext& context, host::Descriptor descriptor, const tcp& protocol,
             bool for_peers);
  void count_closed();
  void forget(LoopContext& context, ServerConnection& connection,
              const std::optional<Error>& error);
  void tick(LoopContext& context);
  void stop_accepting();
  void close_at(std::chrono::steady_clock::time_point deadline);
  void close_loops();
  void close_all(LoopContext& context);
  void join() QUINTET_REQUIRES(mutex);
  bool has_started_here() const { return started && !contexts.front()->thread.is_left_in_parent(); }
  LoopContext* context_of_this_thread() const;
  bool is_in_callback() const;
  void notice(Level level, std::string_view fields) const {
    if (!abandoned) {
      send_notice(user_notice, level, fields);
    }
  }
  ServerCore::Options core_options() const;
  std::string secret() const;

  const Options options;
  const Bytes memory_of_this_boot = draw_nonce();
  Dispatcher& dispatcher;
  const std::shared_ptr<const void> dispatcher_core;  // a handler may destroy both objects
  const Notice user_notice;
  std::shared_ptr<asio::ssl::context> tls;
  std::vector<std::unique_ptr<LoopContext>> contexts;
  std::list<Listener> listeners;  // on the first context's loop
  host::Endpoint address = host::endpoint_off;
  std::size_t next_context = 0;
  std::atomic<bool> started{false};  // from then on, `contexts` stays as it is
  std::atomic<bool> accepts{true};
  std::atomic<bool> abandoned{false};  // one of its own threads has destroyed the RpcServer

  std::atomic<std::uint64_t> connections{0};
  std::atomic<std::uint64_t> connections_ever{0};
  std::atomic<std::uint64_t> accepted{0};
  std::atomic<std::uint64_t> refused{0};
  std::atomic<std::uint64_t> dropped{0};
  std::atomic<std::uint64_t> calls_refused{0};
  std::atomic<std::uint64_t> bytes_in{0};
  std::atomic<std::uint64_t> bytes_out{0};

  Mutex mutex;  // for starting and joining the threads
};

}  // namespace kv::rpc
