// rpc_client HOST PORT, or HOST:PORT[,HOST:PORT…]: the client console over RPC. It can also list a
// server's methods.
#include <algorithm>
#include <cstdio>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/client/program/client_access.h"
#include "common/client/program/client_arguments.h"
#include "common/client/program/client_program.h"
#include "common/os/disk/secret_file.h"
#include "common/os/process/server_process.h"
#include "common/os/process/standard_output.h"
#include "common/os/process/start_failure.h"
#include "common/os/sockets/address.h"
#include "common/os/sockets/tls.h"
#include "phase2_rpc/client/rpc_client.h"
#include "phase2_rpc/console/rpc_transport.h"
#include "phase2_rpc/standard_methods.h"

namespace kv::rpc {
namespace {

using client::names_of;

constexpr Duration list_timeout = std::chrono::seconds{10};  // for name servers

struct Settings : client::ClientAccessFlags {
  std::vector<host::Endpoint> servers;
  bool list = false;
};

void declare(host::Flags& flags, Settings& settings) {
  client::add_server_arguments(flags, settings.servers);
  client::add_client_access_flags(flags, settings);
  flags.add_switch("--list", settings.list, "lists the server's methods, and ends");
}

/// Succeeds if the client may talk to all addresses that the server has now. Without an address, it
/// can't tell whether TLS is required.
Result<> may_call(const client::ServerAddresses& server, const host::Security& security) {
  for (const host::SocketAddress& address : server.all()) {
    if (auto allowed = host::check_plain_allowed(address, security.tls, security.insecure);
        !allowed) {
      return allowed;
    }
  }
  if (server.all().empty() && !security.tls.wanted() && !security.insecure) {
    return Error{server.why()};
  }
  return {};
}

/// A server whose name had no address at the start. It gets calls when may_call() allows it.
class LateServer final : public client::Transport {
 public:
  LateServer(std::unique_ptr<client::Transport> transport, client::ServerAddresses addresses,
             host::Security security, int stop)
      : transport_(std::move(transport)),
        addresses_(std::move(addresses)),
        security_(std::move(security)),
        stop_(stop) {}

  client::CallResult call(const Command& command, Duration timeout) override {
    if (is_allowed_) {
      return transport_->try_call(command, timeout);
    }
    client::CallDeadline deadline{host::run_now() + timeout, stop_};
    addresses_.refresh(deadline);
    if (const Result<> allowed = may_call(addresses_, security_); !allowed) {
      return client::not_sent(allowed.error().message, client::Obstacle::server, {});
    }
    is_allowed_ = true;
    return transport_->try_call(command, std::max(deadline.at() - host::run_now(), Duration{1}));
  }
  std::string memory() const override { return transport_->memory(); }
  std::string server() const override { return transport_->server(); }

 private:
  const std::unique_ptr<client::Transport> transport_;
  client::ServerAddresses addresses_;
  const host::Security security_;
  const int stop_;
  bool is_allowed_ = false;
};

/// Fails if no server has an address, or if one requires TLS.
Result<std::vector<client::ServerAddresses>> find_servers(const Settings& settings,
                                                          const client::SetupLimit& limit) {
  auto found = client::look_up(settings.servers, SOCK_STREAM, limit);
  if (!found) {
    return found;
  }
  bool any = false;
  for (const client::ServerAddresses& server : *found) {
    if (server.all().empty()) {
      continue;
    }
    any = true;
    if (const Result<> allowed = may_call(server, settings.security); !allowed) {
      return allowed.error();
    }
  }
  if (!any) {
    return Error{found->back().why()};
  }
  return found;
}

Result<RpcClient::Options> options_of(const Settings& settings) {
  auto password = host::read_password_file(settings.password_file);
  if (!password) {
    return password.error();
  }
  return RpcClient::Options{.servers = settings.servers,
                            .drive = RpcClient::Drive::caller,
                            .tls = settings.security.tls,
                            .seed = host::seed_or_drawn({}),
                            .password = std::move(*password)};
}

int fail(const std::string& why) {
  host::print_message("rpc_client", why);
  return 1;
}

int list_methods(Settings& settings) {
  const auto found = find_servers(settings, {.time = list_timeout});
  if (!found) {
    return fail(found.error().message);
  }
  std::vector<host::Endpoint> usable;
  for (std::size_t i = 0; i < found->size(); ++i) {
    if (may_call((*found)[i], settings.security)) {
      usable.push_back(settings.servers[i]);
    }
  }
  settings.servers = std::move(usable);
  const auto options = options_of(settings);
  if (!options) {
    return fail(options.error().message);
  }
  RpcClient client{*options,
                   [](Level, std::string_view) {}};  // its results have all the information
  if (!client.why_unusable().empty()) {
    return fail(client.why_unusable());
  }
  const auto answered = client.call_and_wait(server_methods, Nothing{});
  if (!answered.answer) {
    return fail("no list of methods from " + names_of(settings.servers) + ": " +
                answered.result.why);
  }
  std::printf("%5s  %-20s %-10s %12s\n", "id", "method", "safety", "calls");
  for (const MethodList::Line& method : answered.answer->methods) {
    std::printf("%5u  %-20s %-10s %12llu\n", method.id, method.name.c_str(), method.safety.c_str(),
                static_cast<unsigned long long>(method.calls));
  }
  return 0;
}

client::TransportResult connect(const Settings& settings, client::EventSink& events,
                                const client::SetupLimit& limit) {
  auto found = find_servers(settings, limit);
  if (!found) {
    return found.error();
  }
  const auto shared = options_of(settings);
  if (!shared) {
    return shared.error();
  }
  std::vector<std::unique_ptr<client::Transport>> transports;
  for (std::size_t i = 0; i < found->size(); ++i) {
    client::ServerAddresses& addresses = (*found)[i];
    const host::Endpoint& server = settings.servers[i];
    RpcClient::Options options = *shared;
    options.seed += i;
    options.servers = {server};
    if (settings.servers.size() > 1) {  // a server that is down must not hold up the round
      options.back_off.longest = options.back_off.first;
    }
    auto transport = std::make_unique<RpcTransport>(options, to_text(server), events, limit.stop);
    if (const Result<> usable = transport->check_usable(); !usable) {
      return usable.error();
    }
    transports.push_back(std::move(transport));
    if (!may_call(addresses, settings.security)) {
      transports.back() = std::make_unique<LateServer>(
          std::move(transports.back()), std::move(addresses), settings.security, limit.stop);
    }
  }
  return client::as_one_transport(std::move(transports), "rpc " + names_of(settings.servers),
                                  /*waits_for_start=*/true, events, limit.stop);
}

int run(int argc, char** argv) {
  Settings settings;
  const bool list = std::any_of(argv, argv + argc,
                                [](const char* word) { return std::string{word} == "--list"; });
  if (list) {  // only the list, without the console's flags
    host::exit_when_resources_lack("rpc_client");
    host::Flags flags{"rpc_client", "Lists the methods of an RPC server."};
    declare(flags, settings);
    const auto exit_code = flags.parse(argc, argv);
    return exit_code ? *exit_code : host::exit_when_printed("rpc_client", list_methods(settings));
  }
  return client::run_client({.name = "rpc_client",
                             .purpose = "Talks RPC: a few operations, then what you type.",
                             .name_prefix = "rpc",
                             .log = "logs/phase2_rpc/rpc_client.log",
                             .context = "phase=2",
                             .add_arguments = [&](host::Flags& flags) { declare(flags, settings); },
                             .open_transport =
                                 [&](client::EventSink& events, const client::SetupLimit& limit) {
                                   return connect(settings, events, limit);
                                 },
                             .logs_method = true},
                            argc, argv);
}

}  // namespace
}  // namespace kv::rpc

int main(int argc, char** argv) {
  return kv::rpc::run(argc, argv);
}
