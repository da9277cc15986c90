// The server program of phases 3 to 5: a replica with its journal, an RPC server for peers and RPC
// clients, and phase 1's front door (the client ports) for all other clients.
//
//   int main(int argc, char** argv) {
//     raft::Options options;
//     return rpc::run_replica_server(
//         {.name = "phase5_server",
//          .purpose = "A replica of a key-value store, by Raft.",
//          .phase = host::Phase::raft,
//          .add_flags = [&](host::Flags& flags) { raft::add_flags(flags, options); },
//          .make = [&](const rpc::ReplicaSettings& settings) { return …; },
//          .roles = {"raft"}},
//         argc, argv);
//   }
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/os/process/server_flags.h"
#include "common/os/sockets/address.h"
#include "common/replica/threads/replica_host.h"
#include "common/store/changes/watch.h"
#include "server/replica/replica_flags.h"
#include "server/replica/replica_program.h"

namespace kv::rpc {

/// Carries out --found (founding.h) for the node, peers and directory in these flags.
Result<> found_replica(host::ServerFlags server);

/// Use it from one thread.
class ReplicaServer {
 public:
  /// Starts a server, which is serving when this returns. The start fails, for example, if a port
  /// or the data directory is in use, the journal is damaged, or the directory belongs to another
  /// replica.
  static Result<std::unique_ptr<ReplicaServer>> start(const ReplicaProgram& program,
                                                      const ReplicaFlags& flags);
  ReplicaServer() = default;
  ReplicaServer(const ReplicaServer&) = delete;
  ReplicaServer& operator=(const ReplicaServer&) = delete;
  virtual ~ReplicaServer() = default;  // calls stop()

  /// Stops accepting requests, answers the accepted ones, and closes all connections.
  virtual void stop() = 0;

  /// Reopens the log under its original name, after log rotation has renamed the old file.
  virtual void reopen_log() = 0;
  /// Reads the certificates, the password and the secret again. If any of them fails, none is
  /// replaced. A failure is also logged, and passed to ReplicaFlags::on_advice.
  virtual Result<> reload() = 0;

  /// Returns a line of the form `ready tcp=HOST:PORT udp=… http=… rpc=…`.
  virtual std::string ready_line() const = 0;
  virtual host::SocketAddress tcp() const = 0;
  virtual host::SocketAddress http() const = 0;
  virtual host::ReplicaHost& host() = 0;
  /// Returns the service that answers clients' commands. That service is host() itself, because the
  /// host understands items (common/kv/items/item.h).
  virtual Service& values() = 0;
  /// Waits for changes, like the RPC method kv.watch. Calls `done` once, on any thread.
  virtual void await_changes(const WatchRequest& request,
                             std::function<void(const WatchReply&)> done) = 0;
  virtual bool connected(NodeId peer) const = 0;
  /// Whether /healthz answers with status 200.
  virtual bool healthy() const = 0;

 private:
  struct Parts;
};

/// The main function: parses the flags, serves until SIGTERM or SIGINT, then stops in order.
/// Returns the exit status.
int run_replica_server(const ReplicaProgram& program, int argc, char** argv);

}  // namespace kv::rpc
