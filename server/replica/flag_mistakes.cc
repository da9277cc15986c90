#include "server/replica/flag_mistakes.h"

#include <arpa/inet.h>
#include <fmt/format.h>

#include <algorithm>

#include "common/os/disk/directory_owner.h"

namespace kv::server {
namespace {

bool names_loopback(const host::Endpoint& endpoint) {
  return endpoint.host == "localhost" || endpoint.host == "::1" ||
         endpoint.host.starts_with("127.");
}

bool names_wildcard(const host::Endpoint& endpoint) {
  return endpoint.host == "0.0.0.0" || endpoint.host == "::";
}

bool is_numeric(const host::Endpoint& endpoint) {
  in6_addr address{};
  return ::inet_pton(AF_INET, endpoint.host.c_str(), &address) == 1 ||
         ::inet_pton(AF_INET6, endpoint.host.c_str(), &address) == 1;
}

/// Whether a call from this machine to `called` certainly arrives at `listens`.
bool leads_to(const host::Endpoint& called, const host::Endpoint& listens) {
  const auto host_of = [](const host::Endpoint& endpoint) {
    return endpoint.host == "localhost" ? "127.0.0.1" : endpoint.host;
  };
  return !listens.off && called.port == listens.port &&
         (host_of(called) == host_of(listens) ||
          (names_wildcard(listens) && names_loopback(called)));
}

/// Whether a connection to `called` can reach `listens` only through a proxy.
bool leads_past(const host::Endpoint& called, const host::Endpoint& listens) {
  return called.port != listens.port || (called.host != listens.host && is_numeric(called) &&
                                         !names_wildcard(called) && !names_wildcard(listens));
}

const host::Peer* own_peer(const host::ServerFlags& flags) {
  const auto own = std::ranges::find(flags.peers, flags.node, &host::Peer::node);
  return own == flags.peers.end() ? nullptr : &*own;
}

std::optional<std::string> doubt_about_rpc(const host::ServerFlags& flags,
                                           const host::Endpoint& entry,
                                           const host::Endpoint& listens) {
  const std::string called = host::to_text(entry);
  if (leads_to(entry, flags.tcp)) {
    return fmt::format(
        "--peers has {}={}, which is this replica's --tcp port. In the --peers of every replica, "
        "list the --rpc addresses, here {}={}",
        flags.node.value, called, flags.node.value, host::to_text(listens));
  }
  if (leads_past(entry, listens)) {
    return fmt::format(
        "the others call this replica at {0}, its entry in --peers, but it listens at --rpc {1}. "
        "Unless a proxy forwards their calls, start it with --rpc {0}{2}",
        called, host::to_text(listens),
        names_loopback(entry) || flags.security.tls.wanted() || flags.security.insecure
            ? ""
            : ", and with TLS or --insecure");
  }
  const auto remote = std::ranges::find_if(flags.peers, [](const host::Peer& peer) {
    return is_numeric(peer.rpc) && !names_loopback(peer.rpc) && !names_wildcard(peer.rpc);
  });
  if (names_loopback(listens) && remote != flags.peers.end()) {
    return fmt::format(
        "only this machine can reach --rpc {}, but node {} is at {}. Unless a tunnel forwards its "
        "calls, put this machine's address into --rpc and --peers, with TLS or --insecure",
        host::to_text(listens), remote->node.value, host::to_text(remote->rpc));
  }
  return std::nullopt;
}

}  // namespace

bool names_others(const host::ServerFlags& flags) {
  return std::ranges::any_of(flags.peers,
                             [&flags](const host::Peer& peer) { return peer.node != flags.node; });
}

bool has_lone_flags(const host::ServerFlags& flags) {
  return !flags.joins && !names_others(flags);
}

std::string own_entry(const host::ServerFlags& flags) {
  const host::Peer* const own = own_peer(flags);
  return own == nullptr || own->rpc.off ? "" : host::to_text(own->rpc);
}

std::string entry_that_differs(const host::ServerFlags& flags, const host::Endpoint& listens) {
  const host::Peer* const own = own_peer(flags);
  const bool fits = own == nullptr || leads_to(own->rpc, listens) ||
                    (names_wildcard(listens) && own->rpc.port == listens.port);
  return fits || !flags.routes.empty() ? "" : own_entry(flags);
}

Result<> check_peers_name_self(const host::ServerFlags& flags) {
  // A replica that founds nothing can tell the others its --rpc address itself.
  const bool is_optional = (flags.joins || host::has_owner(flags.data)) && flags.rpc.port != 0;
  if (flags.peers.empty() || own_peer(flags) != nullptr || is_optional) {
    return {};
  }
  return Error{
      fmt::format("--peers: does not name --node {0}: add {0}=HOST:PORT, or give this replica's "
                  "number with --node",
                  flags.node.value)};
}

Result<> check_rpc_is_own(const host::ServerFlags& flags) {
  const host::Peer* const own = own_peer(flags);
  const auto other = std::ranges::find_if(
      flags.peers, [&flags](const host::Peer& peer) { return leads_to(peer.rpc, flags.rpc); });
  if (other == flags.peers.end() || (own != nullptr && own->rpc.port == flags.rpc.port) ||
      !flags.routes.empty()) {
    return {};
  }
  return Error{fmt::format(
      "--rpc: {0} is node {1} in --peers, but this is node {2}: give --node {1}, or --rpc {3}",
      host::to_text(flags.rpc), other->node.value, flags.node.value,
      own == nullptr ? "with its own address" : host::to_text(own->rpc))};
}

std::optional<std::string> doubt_about(const host::ServerFlags& flags,
                                       const host::Endpoint& listens) {
  const host::Peer* const own = own_peer(flags);
  if (flags.peers.empty() && flags.node.value != 1 && !flags.joins) {
    return fmt::format(
        "without --peers, node {} is a cluster of its own. If it belongs to a cluster with other "
        "nodes, delete {} and start it with their --peers",
        flags.node.value, flags.data);
  }
  if (own == nullptr || flags.peers.size() == 1) {
    return std::nullopt;
  }
  if (listens.off) {
    return "with --rpc off no other replica can connect to this replica: start it with --rpc " +
           host::to_text(own->rpc);
  }
  // With --routes, the replicas reach each other indirectly, so different addresses are expected.
  return flags.routes.empty() ? doubt_about_rpc(flags, own->rpc, listens) : std::nullopt;
}

std::string advice_for_ports(const host::ServerFlags& flags,
                             const std::vector<std::string>& taken) {
  const std::string entry = own_entry(flags);
  std::string others;
  for (const std::string& flag : taken) {
    if (flag == "--rpc" && entry == host::to_text(flags.rpc)) {
      return fmt::format(
          "If node {} runs already, give this replica its own --node and --rpc. Otherwise choose "
          "another port, in --rpc and in all replicas' --peers",
          flags.node.value);
    }
    others += " " + flag + " " + (flag == "--rpc" && !entry.empty() ? entry : "0");
  }
  return "Each server on a machine needs its own ports (port 0 picks a free port): add" + others;
}

}  // namespace kv::server
