// The protocols that the front door speaks over TCP. Each has its own port.
#pragma once

#include <cstdint>
#include <string_view>

#include "phase1_sockets/tcp/admission.h"

namespace kv::server {

enum class Protocol : std::uint8_t { line, resp, memcache };

/// Returns the flag of the protocol's port, without the hyphens.
constexpr std::string_view flag_of(Protocol protocol) {
  return protocol == Protocol::line ? "tcp" : protocol == Protocol::resp ? "resp" : "memcache";
}

/// Returns the text for a client that exceeds the limit of connections.
constexpr std::string_view refusal_in(Protocol protocol) {
  return protocol == Protocol::line   ? sockets::too_many_connections
         : protocol == Protocol::resp ? "-ERR max number of clients reached\r\n"
                                      : "ERROR Too many open connections\r\n";
}

}  // namespace kv::server
