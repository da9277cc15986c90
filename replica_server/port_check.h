// Checks a replica's ports before anything is written: a replica that can't be reached must not
// create a data directory or announce its disk.
#pragma once

#include <memory>

#include "common/core/result.h"
#include "common/os/log.h"
#include "common/os/process/server_flags.h"
#include "phase2_rpc/server/rpc_server.h"

namespace kv::rpc {

/// Binds `rpc`, which keeps its port, and tests the ports of the front door. Those are released
/// again, because the front door opens after the replica. The Error has the first failure, and
/// advice for all ports that are in use.
Result<> check_ports(const host::ServerFlags& server, RpcServer& rpc);

/// Fails, as the front door would, if other machines can reach a port that lacks protection.
Result<> check_exposure(const host::ServerFlags& server,
                        const std::shared_ptr<host::Credentials>& credentials, host::Log& log);

}  // namespace kv::rpc
