// phase5_server: one replica of the store, by Raft.
#include "common/os/process/before_main.h"
#include "phase5_raft/server/program.h"
#include "server/replica/replica_server.h"

int main(int argc, char** argv) {
  return kv::server::run_replica_server(quintet::raft_program(), argc, argv);
}
