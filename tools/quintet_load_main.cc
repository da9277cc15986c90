// The subcommand of `quintet` that makes load. `make demo` builds it beside the two other parts.
#include "tools/load/bench_command.h"
#include "tools/subcommands.h"

int main(int argc, char** argv) {
  return kv::tools::run_subcommand({{"bench", kv::tools::bench_command}}, argc, argv);
}
