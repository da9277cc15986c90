// Reads the Options of a Node as the flags of the equivalent server. So both have the same checks.
#pragma once

#include <cstdint>

#include "common/core/result.h"
#include "quintet/options.h"
#include "server/replica/replica_server.h"

namespace quintet {

struct ServerSettings {
  kv::server::ReplicaProgram program;
  kv::server::ReplicaFlags flags;
};

enum class Purpose : std::uint8_t { serve, found };

kv::Result<ServerSettings> settings_of(const Options& options, Purpose purpose);

}  // namespace quintet
