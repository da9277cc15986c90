// What phases 3 to 5 add to a server. Only files in this folder may include this header.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/core/random.h"
#include "common/os/disk/disk.h"
#include "common/replica/threads/shared_capped_disk.h"
#include "common/wire/logfmt.h"
#include "phase2_rpc/server/access_log.h"
#include "phase2_rpc/server/open_watches.h"
#include "phase2_rpc/server/rpc_server.h"
#include "server/replica/clock_watch.h"
#include "server/replica/health/disk_usage.h"
#include "server/replica/health/health_watch.h"
#include "server/replica/operator/founding.h"
#include "server/replica/peers/peer_transport.h"
#include "server/replica/peers/peer_watch.h"
#include "server/replica/replica_server.h"
#include "server/replica/second_cluster.h"
#include "server/store/memory_guard.h"

namespace kv::server {

/// The founders of the cluster (its first members), as the flags name them.
std::vector<NodeId> founders_of(const host::ServerFlags& server);

Server::Options server_options_of(const ReplicaProgram& program, const ReplicaFlags& flags);

/// The fields are created in the order of their declaration, and destroyed in reverse.
struct ReplicaParts final : Server::Parts {
  ReplicaParts(Server& server, const ReplicaProgram& its_program, const ReplicaFlags& its_flags);

  void add_credential_files(host::CredentialFiles& files) override;
  Result<Service*> open_service() override;
  FrontDoorOptions door_options() override;
  Result<> start() override;
  void on_started() override;
  void on_start_failed(const Error& error) override;
  std::string ready_fields() const override { return " rpc=" + host::to_text(listens()); }
  void begin_stop() override;
  void finish_stop() override;

  Result<> find_founders();
  Result<> read_restore();
  void end_if_default_is_too_low();
  void on_members(const MemberList& members);
  std::vector<host::ReplicaGauge> guarded_gauges();
  Result<> accept_peers();
  /// Passes an operator's change to the replica, unless the flags forbid it.
  void change_members(const MemberChange& change, std::function<void(const Reply&)> done) const;
  std::string owner() const {
    return owner_line(static_cast<std::uint32_t>(program.phase), flags.server.node, flags.cluster);
  }
  bool joins() const {
    return other_first_start ? other_first_start->founders.empty()
                             : flags.server.joins && !founded_by_step &&
                                   !std::ranges::contains(founders, flags.server.node);
  }
  RpcPeerTransport::Options transport_options(std::uint64_t seed);
  void on_listed(const Handshake& own, const DisksOfCluster& list);
  Result<> open_replica();
  void serve_methods();
  void make_watch();
  host::Endpoint listens() const {
    return flags.server.rpc.off ? host::endpoint_off : rpc->address();
  }
  host::ReplicaHost::Options host_options(Random& chance);
  std::vector<NodeId> peers_now() const;
  rpc::RpcServer::Options rpc_options() const;
  PeerNotice notice() {
    return [this](Level level, std::string_view fields) { access.write(level, fields); };
  }
  void log_event(const wire::LogFields& fields) { access.write(Level::info, fields.text()); }

  Server& shared;
  const ReplicaProgram program;
  const ReplicaFlags flags;
  rpc::AccessLog access{shared.log()};
  host::SystemDisk disk;
  host::SharedCappedDisk capped_disk{disk, flags.server.data, flags.disk_max.value};
  std::vector<NodeId> founders;  // for a replica that joins: the nodes to contact
  bool founded_by_step = false;
  bool founded_by_flags = false;
  /// Describes the first start on this directory, if its --peers or --join differed from the
  /// current flags.
  std::optional<FirstStart> other_first_start;
  std::optional<std::string> doubt_about_peers;
  bool may_lead = false;  // the server has started, and its protocol has a leader
  std::string backup;     // the backup that the data directory was restored from; empty: none
  std::atomic<bool> is_restored_alone{false};
  SecondClusterGuard guard;
  ClockWatch clock;
  const std::unique_ptr<host::MemoryGuard> memory_guard;  // only under a limit of memory
  // Only the thread that runs a turn uses these three.
  const Replica* protocol = nullptr;
  bool memory_guard_binds = false;
  bool is_joining = false;
  /// The problem that keeps this replica from writing, which its polls report to the peers.
  std::atomic<PeerTrouble> trouble{PeerTrouble::other};
  DiskUsage disk_usage;
  rpc::Dispatcher dispatcher;
  std::unique_ptr<RpcPeerTransport> transport;
  std::unique_ptr<PeerWatch> watch;
  std::unique_ptr<host::ReplicaHost> replica;
  std::unique_ptr<rpc::OpenWatches> open_watches;
  std::unique_ptr<HealthWatch> health;
  std::unique_ptr<rpc::RpcServer> rpc;
  Instant stop_deadline;  // for the door, the replica and the RPC port together
};

/// Adds the methods with which an operator changes members, stops roles, and reads backups and the
/// status. The replica must be open.
void serve_admin_methods(ReplicaParts& parts);

}  // namespace kv::server
