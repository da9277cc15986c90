// The RPC method server.status: all that `quintet ctl` needs to know about one replica.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "common/core/ids.h"
#include "common/host/metric.h"
#include "common/host/replica_host.h"
#include "common/kv/members/members.h"
#include "phase2_rpc/dispatcher.h"
#include "phase2_rpc/method.h"
#include "phase2_rpc/server/server_methods.h"
#include "replica_server/replica_flags.h"

namespace kv::rpc {

/// Like the metrics, the disk and the lists can be a second old.
struct ServerStatus {
  struct Metric {
    std::string name;   // with its label: peer_connected{peer="2"}
    std::string value;  // a decimal number

    static void fields(auto& self, auto& visit) {
      visit("name", self.name);
      visit("value", self.value);
    }
  };
  struct Peer {
    NodeId node;
    std::string address;

    static void fields(auto& self, auto& visit) {
      visit("node", self.node.value);
      visit("address", self.address);
    }
  };

  std::string version;
  NodeId node;
  std::uint32_t phase = 0;
  std::string cluster;        // its --cluster
  std::uint64_t wall_ms = 0;  // its machine's time of day, since 1970
  std::string why_unhealthy;  // empty: a write could succeed
  std::vector<Metric> metrics;
  std::uint64_t disk = 0;
  DiskStanding standing = DiskStanding::founding;
  std::string address;       // of its RPC, as it tells the others; empty: it does not know
  MemberList members;        // as members.list
  DisksOfCluster committed;  // the newest list on its disk
  std::vector<Peer> peers;   // its --peers and --routes

  static void fields(auto& self, auto& visit) {
    visit("version", self.version);
    visit("node", self.node.value);
    visit("phase", self.phase);
    visit("cluster", self.cluster);
    visit("wall_ms", self.wall_ms);
    visit("why_unhealthy", self.why_unhealthy);
    visit("metrics", self.metrics);
    visit("disk", self.disk);
    visit("standing", self.standing);
    visit("address", self.address);
    visit("members", self.members);
    visit("committed", self.committed);
    visit("peers", self.peers);
  }
};

inline constexpr Method<Nothing, ServerStatus> server_status{
    .id = 3, .name = "server.status", .safety = Safety::idempotent};

/// All must outlive the calls. The functions are called from any thread.
struct StatusSources {
  host::Phase phase;
  const ReplicaFlags& flags;
  const host::ReplicaHost& replica;
  std::function<std::vector<host::Metric>()> metrics;
  std::function<std::string()> why_unhealthy;
};

/// The answer has the member list, so `callers` are those of members.list.
void serve_status(Dispatcher& dispatcher, Callers callers, StatusSources sources);

}  // namespace kv::rpc
