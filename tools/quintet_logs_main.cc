// The subcommands of `quintet` that read logs. `make compare` builds only these.
#include "tools/logs/compare/check_command.h"
#include "tools/logs/compare/compare_command.h"
#include "tools/logs/trace/trace_command.h"
#include "tools/subcommands.h"

int main(int argc, char** argv) {
  namespace tools = kv::tools;
  return tools::run_subcommand({{"compare", tools::compare_command},
                                {"trace", tools::trace_command},
                                {"check", tools::check_command}},
                               argc, argv);
}
