// The server program of phases 3 to 5: a replica with its journal, an RPC server for peers and RPC
// clients, and the front door (the client ports) for all other clients.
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

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/os/process/server_flags.h"
#include "common/replica/threads/replica_host.h"
#include "common/store/changes/watch.h"
#include "server/replica/replica_flags.h"
#include "server/replica/replica_program.h"
#include "server/server.h"

namespace kv::server {

/// Carries out --found (founding.h) for the node, peers and directory in these flags.
Result<> found_replica(host::ServerFlags server);

/// A replica's server inside another program. Its start fails, for example, if a port or the data
/// directory is in use, the journal is damaged, or the directory belongs to another replica.
class ReplicaServer : public Server {
 public:
  ReplicaServer(const ReplicaProgram& program, const ReplicaFlags& flags);

  host::ReplicaHost& host();
  /// Changes the members, like the RPC method members.change. Calls `done` once, on any thread.
  void change_members(const MemberChange& change, std::function<void(const Reply&)> done);
  /// Waits for changes, like the RPC method kv.watch. Calls `done` once, on any thread.
  void await_changes(const WatchRequest& request, std::function<void(const WatchReply&)> done);
  bool connected(NodeId peer) const;
};

/// The main function: parses the flags, serves until SIGTERM or SIGINT, then stops in order.
/// Returns the exit status.
int run_replica_server(const ReplicaProgram& program, int argc, char** argv);

}  // namespace kv::server
