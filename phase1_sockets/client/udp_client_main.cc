// udp_client HOST PORT, or HOST:PORT[,HOST:PORT…]: the client console over UDP.
#include <sys/socket.h>

#include "common/client/program/client_program.h"
#include "phase1_sockets/client/udp_transport.h"

int main(int argc, char** argv) {
  return kv::client::run_socket_client<kv::sockets::UdpTransport>(
      {.name = "udp_client",
       .purpose = "Talks the line protocol over UDP: a few operations, then what you type.",
       .name_prefix = "udp",
       .log = "logs/phase1_sockets/udp_client.log",
       .context = "phase=1"},
      SOCK_DGRAM, argc, argv);
}
