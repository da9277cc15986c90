// phase3_server: one replica of the store, by two-phase commit.
#include "common/os/process/before_main.h"
#include "phase3_2pc/server/program.h"
#include "server/replica/replica_server.h"

int main(int argc, char** argv) {
  return kv::server::run_replica_server(quintet::two_phase_program(), argc, argv);
}
