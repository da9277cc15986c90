// Checks a replica's ports before anything is written: a replica that can't be reached must not
// create a data directory or announce its disk.
#pragma once

#include <memory>

#include "common/core/result.h"
#include "common/os/log.h"
#include "common/os/process/server_flags.h"
#include "phase2_rpc/server/rpc_server.h"

namespace kv::server {

/// Binds the RPC port and keeps it. Also tests the client ports, but releases them again, because
/// the server opens them only after the replica has loaded its data. The Error has the first
/// failure, and advice for all ports that are in use.
Result<> check_ports(const host::ServerFlags& server, rpc::RpcServer& rpc);

/// Fails if other machines can reach a client port that lacks protection. The same check runs again
/// when the port is opened.
Result<> check_exposure(const host::ServerFlags& server,
                        const std::shared_ptr<host::Credentials>& credentials, host::Log& log);

}  // namespace kv::server
