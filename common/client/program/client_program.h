// The common part of the client programs: flags, log, terminal and signals around a console. Each
// program adds the arguments for its server and the transport.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/client/failover.h"
#include "common/client/program/client_arguments.h"
#include "common/client/program/server_addresses.h"
#include "common/client/transport.h"
#include "common/core/result.h"
#include "common/os/clock.h"
#include "common/os/flags.h"
#include "common/os/sockets/address.h"

namespace kv::client {

/// Limits the setup, since a name server may not answer.
struct SetupLimit {
  Duration time{};
  int stop = -1;  // a descriptor that becomes readable when the client should end
};

using TransportResult = Result<std::unique_ptr<Transport>>;

struct ClientProgram {
  std::string name;         // "tcp_client"
  std::string purpose;      // one sentence, for --help
  std::string name_prefix;  // for a client without --name: "tcp" gives "tcp-4711"
  std::string log;          // the default for --log
  std::string context;      // fields for every log line: "phase=1"

  /// Declares the arguments for the server, and the program's own flags.
  std::function<void(host::Flags&)> add_arguments;

  /// run_client() calls it once, after the flags. Fails if there is no such server.
  std::function<TransportResult(EventSink&, const SetupLimit&)> open_transport = {};

  /// See Console::Options.
  bool logs_method = false;
};

/// Runs the program and returns its exit status: 0 if Console::run() is true, 1 if it is false or
/// the client could not start, 2 for a wrong flag. SIGINT, SIGTERM and SIGHUP end it at
/// once: see CallDeadline.
int run_client(const ClientProgram& program, int argc, char** argv);

/// Looks up all `servers` at once. Fails if every look-up failed: that is mostly a typing error.
/// Otherwise a server without an address stays in the list, since its name may appear later.
Result<std::vector<ServerAddresses>> look_up(const std::vector<host::Endpoint>& servers,
                                             int socket_type, const SetupLimit& limit);

/// Tells the user if a look-up has failed.
void report_failed_look_up(const std::vector<ServerAddresses>& servers, EventSink& events);

/// Returns the only transport, or a Failover over all. `waits_for_start` makes the Failover wait
/// for servers to start.
std::unique_ptr<Transport> as_one_transport(std::vector<std::unique_ptr<Transport>> transports,
                                            std::string name, bool waits_for_start,
                                            EventSink& events, int stop);

/// Fails if look_up() does. `more` are the last arguments of each transport's constructor.
template <typename SocketTransport, typename... More>
TransportResult connect_sockets(const std::vector<host::Endpoint>& servers, int socket_type,
                                EventSink& events, const SetupLimit& limit, const More&... more) {
  auto found = look_up(servers, socket_type, limit);
  if (!found) {
    return found.error();
  }
  report_failed_look_up(*found, events);
  std::vector<std::unique_ptr<Transport>> transports;
  transports.reserve(servers.size());
  for (std::size_t i = 0; i < servers.size(); ++i) {
    transports.push_back(std::make_unique<SocketTransport>(
        std::move((*found)[i]), to_text(servers[i]), events, limit.stop, more...));
  }
  const std::string protocol = socket_type == SOCK_STREAM ? "tcp " : "udp ";
  return as_one_transport(std::move(transports), protocol + names_of(servers),
                          /*waits_for_start=*/false, events, limit.stop);
}

}  // namespace kv::client
