// The targets of load, with their protocols: line://127.0.0.1:1111, resp://[::1]:6379 …
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "common/os/sockets/address.h"

namespace kv::load {

enum class Dialect : std::uint8_t { line, resp, memcache, echo };
enum class Transport : std::uint8_t { tcp, udp, rpc };  // rpc: the dialect is ignored

struct Target {
  Dialect dialect = Dialect::line;
  Transport transport = Transport::tcp;
  std::vector<host::Endpoint> endpoints;  // clients are distributed over them

  bool operator==(const Target&) const = default;
};

/// Parses SCHEME://HOST:PORT[,HOST:PORT…].
///
/// Schemes: line and udp (Quintet's line protocol over TCP and UDP), rpc, resp (Redis), memcache
/// and memcache-udp (memcached's ASCII protocol), echo and echo-udp (a server that returns its
/// input; it gets the requests of `line`).
Result<Target> read_target(std::string_view text);

/// The host name or address of the endpoint for this client; empty if there is none.
inline std::string_view dialed_host(const Target& target, std::size_t client) {
  const std::vector<host::Endpoint>& all = target.endpoints;
  return all.empty() ? std::string_view{} : all[client % all.size()].host;
}

/// The text for a target; read_target() can parse it.
std::string to_text(const Target& target);

}  // namespace kv::load
