// The subcommands of `quintet` that start and break a cluster. `make run` builds only these.
#include "tools/cluster/cluster_command.h"
#include "tools/cluster/control/ctl_command.h"
#include "tools/subcommands.h"

int main(int argc, char** argv) {
  namespace tools = kv::tools;
  return tools::run_subcommand({{"run", tools::run_command},
                                {"cluster", tools::cluster_command},
                                {"ctl", tools::ctl_command}},
                               argc, argv);
}
