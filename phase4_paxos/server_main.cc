// phase4_server: one replica of the store, by Multi-Paxos.
#include "common/os/process/before_main.h"
#include "phase4_paxos/server/program.h"
#include "server/replica/replica_server.h"

int main(int argc, char** argv) {
  return kv::server::run_replica_server(quintet::paxos_program(), argc, argv);
}
