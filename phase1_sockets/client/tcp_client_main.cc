// tcp_client HOST PORT, or HOST:PORT[,HOST:PORT…]: the client console over TCP.
#include <sys/socket.h>

#include <vector>

#include "common/client/program/client_access.h"
#include "common/client/program/client_program.h"
#include "phase1_sockets/client/tcp_transport.h"

int main(int argc, char** argv) {
  using namespace kv;
  std::vector<host::Endpoint> servers;
  client::ClientAccessFlags access_flags;
  bool no_ids = false;
  const auto add_arguments = [&](host::Flags& flags) {
    client::add_server_arguments(flags, servers);
    flags.add_switch("--no-ids", no_ids,
                     "sends requests without IDs, for a server that knows none");
    client::add_client_access_flags(flags, access_flags);
  };
  const auto open_transport = [&](client::EventSink& events,
                                  const client::SetupLimit& limit) -> client::TransportResult {
    const auto access = client::ClientAccess::read(access_flags);
    if (!access) {
      return access.error();
    }
    return client::connect_sockets<sockets::TcpTransport>(
        servers, SOCK_STREAM, events, limit, *access,
        no_ids ? sockets::Ids::omitted : sockets::Ids::sent);
  };
  return client::run_client(
      {.name = "tcp_client",
       .purpose = "Talks the line protocol over TCP: a few operations, then what you type.",
       .name_prefix = "tcp",
       .log = "logs/phase1_sockets/tcp_client.log",
       .context = "phase=1",
       .add_arguments = add_arguments,
       .open_transport = open_transport},
      argc, argv);
}
