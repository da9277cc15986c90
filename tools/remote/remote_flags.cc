#include "tools/remote/remote_flags.h"

#include <utility>

#include "common/kv/failure_reason.h"
#include "common/os/disk/secret_file.h"

namespace kv::remote {
namespace {

/// Fails if the connection to `server` needs TLS or --insecure, and has neither. A host name that
/// does not resolve is accepted here, because the client reports that when it calls the server.
Result<> may_call(const host::Endpoint& server, const host::Security& security) {
  const auto addresses = host::resolve(server, SOCK_STREAM, host::Purpose::connect);
  if (!addresses) {
    return {};
  }
  for (const host::SocketAddress& address : *addresses) {
    if (auto allowed = host::check_plain_allowed(address, security.tls, security.insecure);
        !allowed) {
      return allowed;
    }
  }
  return {};
}

}  // namespace

void add_remote_flags(host::Flags& flags, RemoteFlags& target) {
  flags.add_list("--servers", "HOST:PORT,...", "",
                 host::reader_of(target.servers, host::read_endpoints),
                 "the RPC address of one or more replicas");
  flags.show_first({"--servers"});
  flags.topic("Passwords and TLS");
  flags.add("--password-file", target.password_file, "the password, if the servers ask for one",
            "FILE");
  flags.add("--cluster-secret", target.secret_file, "the cluster's secret, if it has one", "FILE");
  host::add_security_flags(flags, target.security);
  flags.topic({});
}

Result<rpc::RpcClient::Options> client_options(const RemoteFlags& remote) {
  for (const host::Endpoint& server : remote.servers) {
    if (const Result<> allowed = may_call(server, remote.security); !allowed) {
      return allowed.error();
    }
  }
  auto secret = host::read_secret_file("--cluster-secret", remote.secret_file);
  if (!secret) {
    return secret.error();
  }
  auto password = host::read_password_file(remote.password_file);
  if (!password) {
    return password.error();
  }
  rpc::RpcClient::Options options;
  options.servers = remote.servers;
  options.tls = remote.security.tls;
  options.secret = std::move(*secret);
  options.password = std::move(*password);
  options.waits_for_hello = true;
  // Read the TLS files once for all connections. The key may come through a pipe, which can be read
  // only once.
  if (options.tls.wanted()) {
    auto context = host::open_tls(options.tls, host::TlsSide::client);
    if (!context) {
      return context.error();
    }
    options.tls_context = std::move(*context);
  }
  return options;
}

bool is_hang_up(std::error_code code) {
  return code == FailureReason::connection_closed || code == std::errc::connection_reset;
}

std::string with_hint_at_tls(const Error& error) {
  constexpr const char* hint =
      ": it may want TLS (--tls-ca, --tls-cert, --tls-key), or this is not its RPC port";
  return error.message + (is_hang_up(error.code) ? hint : "");
}

}  // namespace kv::remote
