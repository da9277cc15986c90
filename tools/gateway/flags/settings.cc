#include "tools/gateway/flags/settings.h"

#include <algorithm>

#include "common/os/sockets/address.h"

namespace kv::etcd {
namespace {

constexpr std::size_t prefix_bytes_max = 256;

void set_default_log(host::Flags& flags, GatewaySettings& settings) {
  std::string& log = settings.service.server.log;
  if (!log.empty()) {
    return;
  }
  log = "logs/etcd/server-N.log";  // for --help
  flags.finally([&flags, &settings, &log] {
    if (!flags.was_given("--log")) {
      log = "logs/etcd/server-" + std::to_string(settings.node) + ".log";
    }
    return Result<>{};
  });
}

void declare(host::Flags& flags, GatewaySettings& settings) {
  flags.topic("Connection to etcd");
  flags.add_list("--etcd", "HOST:PORT,...", "",
                 host::reader_of(settings.members, host::read_endpoints),
                 "the client addresses of etcd's members; one is enough, but then it must run");
  flags.add("--etcd-ca", settings.tls.authority, "TLS to etcd: who has signed its certificates",
            "FILE");
  flags.add("--etcd-cert", settings.tls.certificate, "the certificate that etcd asks for", "FILE");
  flags.add("--etcd-key", settings.tls.key, "its key", "FILE");
  flags.add("--prefix", settings.prefix,
            "of all keys in etcd; the same at all gateways of a store");
  flags.add("--timeout", settings.timeout, "how long etcd may take for a request");
  flags.add("--node", settings.node, {.least = 1},
            "this gateway's number, which is the N of --log");
  set_default_log(flags, settings);
  flags.show_first({"--etcd", "--node"});
  rpc::add_service_flags(flags, settings.service);
  flags.refuse("--memory-max",
               "a gateway has no limit of its own: set etcd's --quota-backend-bytes");
  flags.refuse("--history-max", "a gateway has no watches");
  flags.refuse("--notify-keyspace-events", "a gateway has no watches and no subscriptions");
}

Result<> check_combination(const GatewaySettings& settings) {
  const host::TlsFiles& tls = settings.tls;
  if (settings.members.empty() && settings.service.server.reload_pid == 0) {
    return Error{"--etcd is missing: name etcd's members, as 127.0.0.1:2379"};
  }
  if (tls.certificate.empty() != tls.key.empty() || (!tls.key.empty() && tls.authority.empty())) {
    return Error{"--etcd-cert and --etcd-key need each other, and --etcd-ca"};
  }
  if (!settings.prefix.ends_with('/') || settings.prefix.size() > prefix_bytes_max) {
    return Error{"--prefix: it must end with a slash, and have at most 256 bytes"};
  }
  if (settings.timeout < std::chrono::milliseconds{100} ||
      settings.timeout > std::chrono::minutes{1}) {
    return Error{"--timeout: must be from 100ms to 1m"};
  }
  return {};
}

/// A name that does not resolve now may lead to another machine later.
bool is_on_loopback(const host::Endpoint& member) {
  const auto addresses = host::resolve(member, SOCK_STREAM, host::Purpose::connect);
  return addresses && std::ranges::all_of(*addresses, host::is_loopback);
}

/// A password or a certificate guards the keys on their way to etcd too.
Result<> check_etcd_is_guarded(const GatewaySettings& settings) {
  const host::ServerFlags& server = settings.service.server;
  if (!server.guards_keys() || settings.tls.wanted() || server.security.insecure ||
      server.reload_pid != 0) {
    return {};
  }
  const auto remote = std::ranges::find_if_not(settings.members, is_on_loopback);
  if (remote == settings.members.end()) {
    return {};
  }
  return Error{"--etcd: " + host::to_text(*remote) + " may be another machine, and the keys that " +
               (server.password_file.empty() ? "TLS" : "the password") +
               " guards would cross the network in plain: give --etcd-ca, or --insecure"};
}

}  // namespace

std::optional<int> parse_gateway_flags(int argc, const char* const* argv,
                                       GatewaySettings& settings) {
  host::Flags flags{gateway_name,
                    "Serves the clients of all phases from an etcd cluster. It keeps no data "
                    "itself, so there can be many."};
  declare(flags, settings);
  flags.finally([&settings] { return check_combination(settings); });
  flags.finally([&settings] { return check_etcd_is_guarded(settings); });
  return flags.parse(argc, argv);
}

}  // namespace kv::etcd
