// udp_client HOST PORT, or HOST:PORT[,HOST:PORT…]: the client console over UDP.
#include <sys/socket.h>

#include <vector>

#include "common/client/program/client_program.h"
#include "phase1_sockets/client/udp_transport.h"

int main(int argc, char** argv) {
  using namespace kv;
  std::vector<host::Endpoint> servers;
  bool no_ids = false;
  const auto add_arguments = [&](host::Flags& flags) {
    client::add_server_arguments(flags, servers);
    flags.add_switch(
        "--no-ids", no_ids,
        "sends requests without IDs, for a server that knows none; then it repeats no write");
  };
  const auto open_transport = [&](client::EventSink& events, const client::SetupLimit& limit) {
    return client::connect_sockets<sockets::UdpTransport>(
        servers, SOCK_DGRAM, events, limit, no_ids ? sockets::Ids::omitted : sockets::Ids::sent);
  };
  return client::run_client(
      {.name = "udp_client",
       .purpose = "Talks the line protocol over UDP: a few operations, then what you type.",
       .name_prefix = "udp",
       .log = "logs/phase1_sockets/udp_client.log",
       .context = "phase=1",
       .add_arguments = add_arguments,
       .open_transport = open_transport},
      argc, argv);
}
