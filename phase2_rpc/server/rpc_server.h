// The RPC server on sockets. Its threads read calls, run short handlers directly, and write all
// finished answers with one system call.
//
// Each thread has its own loop and connections. One of them accepts new connections and distributes
// them in turn. If a handler answers later, the answer goes to its connection's thread. Replicas of
// the cluster, and new connections, come before busy clients.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "common/core/level.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/os/sockets/address.h"
#include "common/os/sockets/credentials.h"
#include "common/os/sockets/tls.h"
#include "phase2_rpc/server/dispatcher.h"
#include "phase2_rpc/server/server_core.h"

namespace kv::rpc {

struct ServerCounts {
  std::uint64_t connections = 0;  // open at present
  std::uint64_t accepted = 0;
  std::uint64_t refused = 0;        // above connections_max
  std::uint64_t dropped = 0;        // invalid data, failed TLS, a wrong secret, or silence
  std::uint64_t calls_refused = 0;  // by a connection's limits, or while stopping
  std::uint64_t bytes_in = 0;
  std::uint64_t bytes_out = 0;
};

/// A server runs once. After start(), any thread may call it, also its handlers, interceptors and
/// Notice.
class RpcServer {
 public:
  struct Options {
    host::Endpoint listen;
    std::size_t threads = 1;
    Duration spin{};  // each thread's longest spin before a sleep; see spin.h
    std::size_t connections_max = 10'000;
    /// Additional connections for replicas of the cluster, so that clients can't keep them out.
    std::size_t peer_connections_max = 0;
    /// If so much output waits for a client, the server stops reading from it …
    std::size_t output_bytes_max = 4 * 1024 * 1024;
    /// … and closes the connection when the client has read nothing within this timeout.
    Duration write_timeout = std::chrono::seconds{30};
    /// The timeout from the accept to the end of the client's hello, with TLS.
    Duration hello_timeout = std::chrono::seconds{10};
    ServerCore::Options core;  // if `memory` has no name, it is valid for this process only
    host::TlsFiles tls;
    bool insecure = false;  // allows other machines without TLS
    std::string secret;     // of the cluster; empty: no caller is trusted
    /// A password that callers must prove, and TLS files and a secret that can be reloaded. Where
    /// they have no TLS or no secret, the options above apply. If both have one, they must agree,
    /// or the server does not start.
    std::shared_ptr<host::Credentials> credentials = {};
  };
  /// Receives log messages on the server's threads. Fields are in logfmt. It may be empty. If it
  /// throws, standard error gets the exception's text.
  using Notice = std::function<void(Level level, std::string_view fields)>;

  /// `dispatcher`, and everything that its handlers use, must outlive the server.
  RpcServer(const Options& options, Dispatcher& dispatcher, Notice notice);
  RpcServer(const RpcServer&) = delete;
  RpcServer& operator=(const RpcServer&) = delete;
  /// As stop(0). On one of the server's threads it waits for the others; that thread ends after its
  /// callback. In a forked child, it leaves the parent's running server alone.
  ~RpcServer();

  /// Listens at every address of the name, but does not serve yet: new connections wait. It
  /// fails for too few descriptors or an invalid option, and if the server runs or has run.
  /// Otherwise a second call keeps the port.
  Result<> bind();
  /// Binds the port if that is not done, and starts to serve. Returns the empty string, or the
  /// reason in one line. Then no thread runs, the port is free, and start() may be called again.
  std::string start();
  host::Endpoint address() const;  // the first one, with its real port; `off` before bind()

  /// The first step of a replica's stop: refuses new calls of clients, and returns at once. Other
  /// replicas are still served, because they help to answer the calls that run.
  void dismiss_clients();
  /// Accepts no more connections and calls, and returns at once. stop() must follow.
  void begin_stop();
  /// Accepts no more connections and calls. Running calls may finish, and clients may take their
  /// answers, within `timeout`. Returns when all connections are closed. Later answers are dropped
  /// safely. Duration::max() sets no limit; of several stops, the earliest deadline counts. Before
  /// start() it does nothing.
  ///
  /// In a callback of this server it would wait for itself. There it returns at once, and the stop
  /// continues in the background.
  void stop(Duration timeout);

  ServerCounts counts() const;

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;  // the threads own it too
};

}  // namespace kv::rpc
