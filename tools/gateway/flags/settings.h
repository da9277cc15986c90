// The flags of `quintet gateway`, which serves all our clients from an etcd cluster. docs/ETCD.md
// is the manual.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "phase2_rpc/server/program/service_program.h"

namespace kv::etcd {

inline constexpr const char* gateway_name = "quintet gateway";

struct GatewaySettings {
  rpc::ServiceSettings service;
  std::vector<host::Endpoint> members;
  host::TlsFiles tls;  // for etcd; without an authority there is none
  std::string prefix = "/quintet/";
  Duration timeout = std::chrono::seconds{4};
  std::uint32_t node = 1;
};

/// As Flags::parse().
std::optional<int> parse_gateway_flags(int argc, const char* const* argv,
                                       GatewaySettings& settings);

}  // namespace kv::etcd
