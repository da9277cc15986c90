// The server program of phases 3 to 5: a replica with its journal, an RPC server for peers and RPC
// clients, and phase 1's front door for all other clients.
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
#include "common/host/address.h"
#include "common/host/replica_host.h"
#include "common/host/server_flags.h"
#include "replica_server/replica_program.h"

namespace kv::rpc {

/// The flags of a replica's server.
struct ReplicaFlags {
  host::ServerFlags server;
  std::string cluster = "quintet";
  std::string secret_file;
  std::uint64_t connections_max = 10'000;
  host::ByteCount snapshot_every{256 * 1024 * 1024};
  std::uint64_t segment_bytes = 32 * 1024 * 1024;  // of the journal's files; smaller in tests
  Duration answer_patience = std::chrono::seconds{5};
  Duration drain_patience = std::chrono::seconds{5};
  std::uint64_t feature_level_max = newest_feature_level;
  bool founds = false;  // only the step of founding.h; nothing is served
  std::string record;   // a folder for recordings; empty: none
  /// Receives what is wrong with the cluster and what to do, a line at a time, on another thread.
  /// The log has the same lines (`event=advice`).
  std::function<void(const std::string& line)> on_advice;
  /// As ReplicaHost::Options::fatal.
  std::function<void(const std::string& why)> on_disk_failure = host::die_of_disk;
};

/// Declares these flags and the program's own. Refuses a role that the program does not have.
void declare(host::Flags& flags, const ReplicaProgram& program, ReplicaFlags& target);

/// The step of founding.h, for the node, peers and directory of these flags.
Result<> found_replica(host::ServerFlags server);

/// Use it from one thread.
class ReplicaServer {
 public:
  /// Serves when this returns. Null, with the reason in one line in `why`, if it can't: a port or
  /// the data directory is in use, the journal is damaged, the directory belongs to another replica
  /// …
  static std::unique_ptr<ReplicaServer> start(const ReplicaProgram& program,
                                              const ReplicaFlags& flags, std::string& why);
  ReplicaServer() = default;
  ReplicaServer(const ReplicaServer&) = delete;
  ReplicaServer& operator=(const ReplicaServer&) = delete;
  virtual ~ReplicaServer() = default;  // as stop()

  /// Accepts nothing more, answers what was accepted, and closes.
  virtual void stop() = 0;

  /// Continues in a new file, after the old one was renamed.
  virtual void reopen_log() = 0;

  /// `ready tcp=HOST:PORT udp=… http=… rpc=…`.
  virtual std::string ready_line() const = 0;
  virtual host::SocketAddress tcp() const = 0;
  virtual host::SocketAddress http() const = 0;
  virtual host::ReplicaHost& host() = 0;
  /// What clients are served from: host() knows items (common/kv/item.h).
  virtual Service& values() = 0;
  virtual bool connected(NodeId peer) const = 0;

 private:
  struct Parts;
};

/// The main function: parses the flags, serves until SIGTERM or SIGINT, then stops in order.
/// Returns the exit status.
int run_replica_server(const ReplicaProgram& program, int argc, char** argv);

}  // namespace kv::rpc
