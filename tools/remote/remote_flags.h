// The flags by which a command of `quintet` reaches a running cluster: addresses, password, cluster
// secret and TLS.
#pragma once

#include <string>
#include <vector>

#include "common/core/result.h"
#include "common/os/flags.h"
#include "common/os/sockets/address.h"
#include "common/os/sockets/tls.h"
#include "phase2_rpc/client/rpc_client.h"

namespace kv::remote {

struct RemoteFlags {
  std::vector<host::Endpoint> servers;  // RPC addresses; empty: --servers was not given
  host::Security security;
  std::string secret_file;
  std::string password_file;
};

/// Declares --servers, --password-file, --cluster-secret, and the flags of host::Security.
void add_remote_flags(host::Flags& flags, RemoteFlags& target);

/// Returns the options for a client of `remote.servers`, and reads the files that the flags name.
/// Fails if a server is on another machine, and there is neither TLS nor --insecure.
Result<rpc::RpcClient::Options> client_options(const RemoteFlags& remote);

/// Whether the server has closed or reset the connection.
bool is_hang_up(std::error_code code);
/// Returns the message, and after a hang-up its usual causes too. `error` is that of a connection
/// without TLS that failed before the server's hello.
std::string with_hint_at_tls(const Error& error);

}  // namespace kv::remote
