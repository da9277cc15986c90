#include "server/replica/port_check.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/os/net/listen.h"
#include "server/access/access_policy.h"
#include "server/replica/flag_mistakes.h"

namespace kv::server {

Result<> check_ports(const host::ServerFlags& server, rpc::RpcServer& rpc) {
  std::optional<Error> first;
  std::vector<std::string> taken;  // collects all ports in use, so that one correction is enough
  const auto record_failure = [&](const std::string& flag, const Error& error) {
    if (!first) {
      first = error;
    }
    if (error.code == std::errc::address_in_use) {
      taken.push_back(flag);
    }
  };
  if (const Result<> bound = server.rpc.off ? Result<>{} : rpc.bind(); !bound) {
    Error error = bound.error();
    if (error.code == std::errc::address_not_available) {
      error.message +=
          ". --rpc must be an address of this machine: correct --rpc, or check that --node names "
          "the replica that runs here";
    }
    record_failure("--rpc", error);
  }
  std::vector<host::Descriptor> held;  // kept open, so that two flags with one port fail here
  for (const auto& [name, endpoint] : {std::pair{"tcp", server.tcp},
                                       {"http", server.http},
                                       {"resp", server.resp},
                                       {"memcache", server.memcache}}) {
    if (endpoint.off) {
      continue;
    }
    if (auto socket = host::listen_tcp(endpoint, name)) {
      held.push_back(std::move(*socket));
    } else {
      record_failure(std::string{"--"} + name, socket.error());
    }
  }
  if (!server.udp.off) {
    if (const auto bound = host::bind_udp(server.udp, 1); !bound) {
      record_failure("--udp", bound.error());
    }
  }
  if (!first) {
    return {};
  }
  if (!taken.empty()) {
    first->message += ". " + advice_for_ports(server, taken);
  }
  return *first;
}

Result<> check_exposure(const host::ServerFlags& server,
                        const std::shared_ptr<host::Credentials>& credentials, host::Log& log) {
  AccessPolicy::Options options;
  options.security = server.security;
  options.tls_ports = server.tls_ports;
  options.credentials = credentials;
  dialects::Server without_clients;
  AccessPolicy policy{std::move(options), log};
  if (Result<> opened = policy.open(without_clients); !opened) {
    return opened;
  }
  using enum Protocol;
  for (const auto& [protocol, endpoint] :
       {std::pair{line, server.tcp}, {resp, server.resp}, {memcache, server.memcache}}) {
    if (endpoint.off) {
      continue;
    }
    const auto bound = host::listen_tcp_all(endpoint, flag_of(protocol));
    if (!bound) {
      return bound.error();
    }
    for (const host::Descriptor& socket : *bound) {
      if (Result<> may = policy.may_listen(protocol, host::address_of(socket.number())); !may) {
        return may;
      }
    }
  }
  return {};
}

}  // namespace kv::server
