#include "tools/cluster/cluster_plan.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <random>

#include "common/core/joined.h"
#include "common/core/random.h"
#include "common/core/transformed.h"

namespace kv::cluster {
namespace {

constexpr std::array own_flags{"--node", "--peers", "--join", "--found", "--routes", "--data",
                               "--log",  "--tcp",   "--udp",  "--rpc",   "--resp",   "--http"};

// Below the range from which the kernel assigns ports.
constexpr std::uint64_t lowest_base = 20'000;
constexpr std::uint64_t highest_base = 31'000;
constexpr int tries_max = 200;

std::vector<Door> doors_of(const Plan& plan) {
  std::vector doors{Door::tcp, Door::udp, Door::rpc, Door::resp, Door::memcache, Door::http};
  if (plan.is_etcd) {
    doors.insert(doors.end(), {Door::etcd_client, Door::etcd_peer});
  }
  return doors;
}

std::string loopback(std::uint16_t port) {
  return "127.0.0.1:" + std::to_string(port);
}

std::string name_of(NodeId node) {
  return std::to_string(node.value);
}

/// Closed if the port is in use. `reuse`: as for a server, connections that linger after their end
/// don't count.
host::Descriptor claim_port(std::uint16_t port, Door door, bool reuse = false) {
  host::Descriptor socket{
      ::socket(AF_INET, (door == Door::udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC, 0)};
  if (!socket.open()) {
    return socket;
  }
  const int on = reuse && door != Door::udp ? 1 : 0;
  ::setsockopt(socket.number(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  if (::bind(socket.number(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    socket.close();
  }
  return socket;
}

bool is_free(std::uint16_t port, Door door, bool reuse = false) {
  return claim_port(port, door, reuse).open();
}

bool all_free(const Plan& plan) {
  const std::uint32_t nodes = has_peers(plan.phase) ? replicas_max : plan.replicas;
  for (std::uint32_t node = 1; node <= nodes; ++node) {
    for (const Door door : doors_of(plan)) {
      if (!is_free(port_of(plan, door, {node}), door)) {
        return false;
      }
    }
  }
  return true;
}

/// The value of each occurrence of `flag` among the flags for servers.
std::vector<std::string> values_of(const Plan& plan, const std::string& flag) {
  std::vector<std::string> values;
  for (std::size_t i = 0; i < plan.server_flags.size(); ++i) {
    const std::string& word = plan.server_flags[i];
    if (word == flag && i + 1 < plan.server_flags.size()) {
      values.push_back(plan.server_flags[i + 1]);
    } else if (word.starts_with(flag + "=")) {
      values.push_back(word.substr(flag.size() + 1));
    }
  }
  return values;
}

}  // namespace

std::string text_of(NodeId node) {
  return "node " + std::to_string(node.value);
}

std::optional<NodeId> node_of(std::string_view text, std::uint32_t most) {
  const auto number = host::read_number(text, {.least = 1, .most = most});
  return number ? std::optional{NodeId{static_cast<std::uint32_t>(*number)}} : std::nullopt;
}

std::string cluster_log_file(const Plan& plan) {
  return plan.dir + "/logs/cluster.log";
}

std::string log_file(const Plan& plan, NodeId node) {
  return plan.dir + "/logs/server-" + name_of(node) + ".log";
}

std::string error_file(const Plan& plan, NodeId node) {
  return plan.dir + "/logs/server-" + name_of(node) + ".err";
}

std::string data_folder(const Plan& plan, NodeId node) {
  return plan.dir + "/data/node" + name_of(node);
}

std::string left_data_folder(const Plan& plan, NodeId node, int count) {
  return data_folder(plan, node) + ".left" + (count == 1 ? "" : "." + std::to_string(count));
}

std::string members_file(const Plan& plan) {
  return plan.dir + "/members";
}

Company founders_company(const Plan& plan, bool through_proxy) {
  return {.peers = first_nodes(plan.replicas),
          .routes = first_nodes(through_proxy ? replicas_max : 0),
          .joins = plan.replicas == 1};  // or the lone founder would refuse `add`
}

std::string server_flag_of(const Plan& plan, const std::string& flag) {
  const std::vector<std::string> values = values_of(plan, flag);
  return values.empty() ? "" : values.back();
}

bool guards_keys(const Plan& plan) {
  return !values_of(plan, "--password-file").empty() || !values_of(plan, "--tls-cert").empty();
}

host::TlsFiles tls_files_of(const Plan& plan) {
  return {.certificate = server_flag_of(plan, "--tls-cert"),
          .key = server_flag_of(plan, "--tls-key"),
          .authority = server_flag_of(plan, "--tls-ca"),
          .name = server_flag_of(plan, "--tls-name")};
}

bool has_tls_at_tcp(const Plan& plan) {
  const std::string ports = joined(values_of(plan, "--tls-ports"), ",");
  return !values_of(plan, "--tls-cert").empty() && (ports.empty() || ports.contains("tcp"));
}

std::vector<std::string> arguments_of(const Plan& plan, NodeId node, const Company& company,
                                      const PeerPort& peer_port) {
  const std::string udp = guards_keys(plan) ? "off" : loopback(port_of(plan, Door::udp, node));
  std::vector<std::string> arguments{"--tcp",      loopback(port_of(plan, Door::tcp, node)),
                                     "--udp",      udp,
                                     "--http",     loopback(port_of(plan, Door::http, node)),
                                     "--resp",     loopback(port_of(plan, Door::resp, node)),
                                     "--memcache", loopback(port_of(plan, Door::memcache, node)),
                                     "--log",      log_file(plan, node)};
  const auto add = [&arguments](std::string name, std::string value) {
    arguments.push_back(std::move(name));
    arguments.push_back(std::move(value));
  };
  if (plan.phase >= host::Phase::rpc) {
    add("--rpc", loopback(port_of(plan, Door::rpc, node)));
  }
  if (has_peers(plan.phase)) {
    const auto entry_of = [&](NodeId peer) {
      return name_of(peer) + "=" + loopback(peer_port(node, peer));
    };
    add("--node", name_of(node));
    add("--peers", joined(transformed(company.peers, entry_of), ","));
    if (!company.routes.empty()) {
      add("--routes", joined(transformed(company.routes, entry_of), ","));
    }
    if (company.joins) {
      arguments.emplace_back("--join");
    }
    add("--data", data_folder(plan, node));
  }
  if (plan.seed) {
    add("--seed", std::to_string(*plan.seed + node.value));
  }
  arguments.append_range(plan.server_flags);
  return arguments;
}

Result<> check_server_flags(const std::vector<std::string>& server_flags) {
  for (const std::string& flag : server_flags) {
    if (std::ranges::contains(own_flags, flag.substr(0, flag.find('=')))) {
      return Error{flag.substr(0, flag.find('=')) + ": the cluster gives each replica its own"};
    }
  }
  return {};
}

std::optional<std::uint16_t> usual_port_in_use(const Plan& plan) {
  for (std::uint32_t node = 1; plan.usual_ports && node <= plan.replicas; ++node) {
    for (const Door door : {Door::tcp, Door::udp, Door::rpc}) {
      const std::uint16_t port = port_of(plan, door, {node});
      const bool is_closed = (door == Door::rpc && plan.phase == host::Phase::sockets) ||
                             (door == Door::udp && guards_keys(plan));
      if (!is_closed && !is_free(port, door, true)) {
        return port;
      }
    }
  }
  return std::nullopt;
}

Result<BasePort> find_base_port(const Plan& plan) {
  Random random{std::random_device{}()};
  Plan tried = plan;
  tried.usual_ports = false;  // no base port changes them
  for (int i = 0; i < tries_max; ++i) {
    tried.base_port = static_cast<std::uint16_t>(
        lowest_base + 10 * random.below((highest_base - lowest_base) / 10));
    BasePort base{.number = tried.base_port};
    for (const Door door :
         doors_of(plan)) {  // all by TCP: another base has other doors at these numbers
      base.claims.push_back(claim_port(port_of(tried, door, {0}), Door::tcp));
    }
    if (std::ranges::all_of(base.claims, &host::Descriptor::open) && all_free(tried)) {
      return base;
    }
  }
  return Error{"found no base port with all ports free"};
}

}  // namespace kv::cluster
