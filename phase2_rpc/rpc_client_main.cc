// rpc_client HOST PORT, or HOST:PORT[,HOST:PORT…]: the client console over RPC. It can also list a
// server's methods.
#include <algorithm>
#include <cstdio>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "common/client/failover.h"
#include "common/host/address.h"
#include "common/host/server_process.h"
#include "common/host/standard_output.h"
#include "common/host/tls.h"
#include "phase1_sockets/client_arguments.h"
#include "phase1_sockets/client_program.h"
#include "phase2_rpc/rpc_client.h"
#include "phase2_rpc/rpc_transport.h"
#include "phase2_rpc/server_methods.h"

namespace kv::rpc {
namespace {

using sockets::names_of;

constexpr Duration list_patience = std::chrono::seconds{10};  // for name servers

struct Settings {
  std::vector<host::Endpoint> servers;
  host::Security security;
  bool list = false;
};

void declare(host::Flags& flags, Settings& settings) {
  sockets::add_server_arguments(flags, settings.servers);
  host::add_security_flags(flags, settings.security);
  flags.add_switch("--list", settings.list, "lists the server's methods, and ends");
}

/// Looks up all servers at once and keeps those with an address. Returns the empty string, or the
/// reason why none can be used: no address, or TLS is required.
std::string find_servers(Settings& settings, const sockets::Patience& patience) {
  std::vector<host::AddressSearch> searches;
  for (const host::Endpoint& server : settings.servers) {
    searches.emplace_back(server, SOCK_STREAM);
  }
  const Instant deadline = host::run_now() + patience.time;
  const bool anywhere = settings.security.tls.wanted() || settings.security.insecure;
  std::vector<host::Endpoint> kept;
  bool any = false;
  std::string why_none;
  for (std::size_t i = 0; i < searches.size(); ++i) {
    searches[i].wait(deadline, patience.stop);
    for (const host::SocketAddress& address : searches[i].addresses()) {
      std::string why =
          host::why_not_in_plain(address, settings.security.tls, settings.security.insecure);
      if (!why.empty()) {
        return why;
      }
    }
    const bool has_address = !searches[i].addresses().empty();
    any |= has_address;
    why_none = has_address ? why_none : searches[i].why();
    if (has_address || anywhere) {
      kept.push_back(settings.servers[i]);
    }
  }
  settings.servers = std::move(kept);
  return any ? std::string{} : why_none;
}

RpcClient::Options options_of(const Settings& settings) {
  return {.servers = settings.servers,
          .drive = RpcClient::Drive::caller,
          .tls = settings.security.tls,
          .seed = host::seed_or_drawn({})};
}

int fail(const std::string& why) {
  std::fprintf(stderr, "rpc_client: %s\n", why.c_str());
  return 1;
}

int list_methods(Settings& settings) {
  if (const std::string why = find_servers(settings, {.time = list_patience}); !why.empty()) {
    return fail(why);
  }
  RpcClient client{options_of(settings),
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

std::unique_ptr<client::Transport> connect(Settings& settings, client::EventSink& events,
                                           const sockets::Patience& patience, std::string& why) {
  why = find_servers(settings, patience);
  if (!why.empty()) {
    return nullptr;
  }
  std::vector<std::unique_ptr<client::Transport>> transports;
  for (const host::Endpoint& server : settings.servers) {
    RpcClient::Options options = options_of(settings);
    options.servers = {server};
    if (settings.servers.size() > 1) {  // a server that is down must not hold up the round
      options.back_off.longest = options.back_off.first;
    }
    auto transport = std::make_unique<RpcTransport>(options, to_text(server), events);
    why = transport->why_unusable();
    if (!why.empty()) {
      return nullptr;
    }
    transports.push_back(std::move(transport));
  }
  if (transports.size() == 1) {
    return std::move(transports.front());
  }
  return std::make_unique<client::Failover>(
      std::move(transports),
      client::Failover::Options{.name = "rpc " + names_of(settings.servers),
                                .now = host::run_now,
                                .pause = [](Duration time) { std::this_thread::sleep_for(time); }},
      events);
}

int run(int argc, char** argv) {
  Settings settings;
  const bool list = std::any_of(argv, argv + argc,
                                [](const char* word) { return std::string{word} == "--list"; });
  if (list) {  // only the list, without the console's flags
    host::Flags flags{"rpc_client", "Lists the methods of an RPC server."};
    declare(flags, settings);
    const auto exit_code = flags.parse(argc, argv);
    return exit_code ? *exit_code : host::exit_when_printed("rpc_client", list_methods(settings));
  }
  return sockets::run_client(
      {.name = "rpc_client",
       .purpose = "Talks RPC: a few operations, then what you type.",
       .name_prefix = "rpc",
       .log = "logs/phase2_rpc/rpc_client.log",
       .context = "phase=2",
       .add_arguments = [&](host::Flags& flags) { declare(flags, settings); },
       .connect = [&](client::EventSink& events, const sockets::Patience& patience,
                      std::string& why) { return connect(settings, events, patience, why); }},
      argc, argv);
}

}  // namespace
}  // namespace kv::rpc

int main(int argc, char** argv) {
  return kv::rpc::run(argc, argv);
}
