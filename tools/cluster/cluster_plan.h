// Plans a cluster of processes: the program, ports, files and command line of each replica.
//
// With base port P, node i has tcp P+i, udp P+100+i, rpc P+200+i, resp P+300+i, memcache P+400+i
// and http P+500+i. With the usual ports, node 1 has tcp, udp and rpc where a server has them by
// default, and the others follow it. Phases 1 and 2 have one process, node 1.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/core/result.h"
#include "common/os/process/descriptor.h"
#include "common/os/process/server_flags.h"

namespace kv::cluster {

inline constexpr std::uint32_t replicas_max = 9;
inline constexpr std::uint16_t base_port_max = 65535 - 600;

enum class Door : std::uint16_t {
  tcp = 0,
  udp = 100,
  rpc = 200,
  resp = 300,
  memcache = 400,
  http = 500,
  etcd_client = 600,
  etcd_peer = 700,
};

struct Plan {
  host::Phase phase = host::Phase::raft;
  std::uint32_t replicas = 5;  // the founders: nodes 1, 2, 3 …
  std::string dir = "cluster";
  std::uint16_t base_port = 17000;
  bool usual_ports = false;
  std::string program;                    // the path of the server
  std::vector<std::string> server_flags;  // passed to each replica unchanged
  std::optional<std::uint64_t> seed;      // node i gets seed + i
  bool is_etcd = false;                   // see etcd_replica.h; `phase` is Raft
};

/// What a replica is told about the others when it starts.
struct Company {
  std::vector<NodeId> peers;  // --peers: the founders; or all current members, if it founds nothing
  std::vector<NodeId> routes;  // --routes: all possible nodes, if only the proxy can reach them
  bool joins = false;
};

/// Phases 1 and 2 have one process. In the others, replicas talk to each other, and members can be
/// added and removed while the cluster runs.
constexpr bool has_peers(host::Phase phase) {
  return phase >= host::Phase::two_phase;
}

constexpr std::uint16_t port_of(const Plan& plan, Door door, NodeId node) {
  const std::uint32_t usual = door == Door::tcp   ? 1111
                              : door == Door::udp ? 5555
                              : door == Door::rpc ? 7111
                                                  : 0;
  return static_cast<std::uint16_t>(plan.usual_ports && usual != 0
                                        ? usual + node.value - 1
                                        : plan.base_port + static_cast<std::uint32_t>(door) +
                                              node.value);
}

std::string cluster_log_file(const Plan& plan);
std::string log_file(const Plan& plan, NodeId node);
/// For people: "node 3".
std::string text_of(NodeId node);
/// The node that `text` names by its number. Nothing if it is no number from 1 to `most`.
std::optional<NodeId> node_of(std::string_view text, std::uint32_t most = UINT32_MAX);
std::string error_file(const Plan& plan, NodeId node);
std::string data_folder(const Plan& plan, NodeId node);
/// Keeps the data of a node that has left the cluster, for the first time or for a later `count`.
std::string left_data_folder(const Plan& plan, NodeId node, int count);
/// The members, if they have changed: `founders 3`, then `1 founder`, `4 joined` ….
std::string members_file(const Plan& plan);

/// The port at which `from` reaches the RPC of `to`.
using PeerPort = std::function<std::uint16_t(NodeId from, NodeId to)>;

/// The last value of `flag` among the plan's flags for servers. Empty: it is not there.
std::string server_flag_of(const Plan& plan, const std::string& flag);
/// Whether the servers have a password or a certificate. Then they open no UDP port.
bool guards_keys(const Plan& plan);
/// Those of the servers. All are empty without TLS.
host::TlsFiles tls_files_of(const Plan& plan);
/// Whether the servers speak TLS at --tcp.
bool has_tls_at_tcp(const Plan& plan);

/// The arguments for a replica's program.
std::vector<std::string> arguments_of(const Plan& plan, NodeId node, const Company& company,
                                      const PeerPort& peer_port);

/// For a founder. There are routes only with `through_proxy`: replicas tell each other their
/// addresses, and must not bypass the proxy.
Company founders_company(const Plan& plan, bool through_proxy);

/// Fails if there is a flag that only the cluster itself may set.
Result<> check_server_flags(const std::vector<std::string>& server_flags);

/// The first of the founders' usual ports that another program has. Nothing if all are free.
std::optional<std::uint16_t> usual_port_in_use(const Plan& plan);

struct BasePort {
  std::uint16_t number = 0;
  /// The ports of a node 0. While they are held, no other cluster finds a base with the same ports.
  std::vector<host::Descriptor> claims;
};

/// A base port for which all ports of the plan are free. Another program may still take one first.
Result<BasePort> find_base_port(const Plan& plan);

}  // namespace kv::cluster
