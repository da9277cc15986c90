#include "common/host/before_main.h"
#include "quintet/programs.h"

int main(int argc, char** argv) {
  return kv::rpc::run_replica_server(quintet::two_phase_program(), argc, argv);
}
