// The `quintet` command with all its subcommands.
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <string>
#include <vector>

#include "common/os/process/standard_output.h"
#include "tools/backup/backup_command.h"
#include "tools/backup/restore_command.h"
#include "tools/cluster/cluster_command.h"
#include "tools/cluster/control/ctl_command.h"
#include "tools/cluster/own_folder.h"
#include "tools/cluster/replay/replay_command.h"
#include "tools/copy/copy_command.h"
#include "tools/gateway/flags/settings.h"
#include "tools/judge/judge_command.h"
#include "tools/lessons/lesson_command.h"
#include "tools/load/bench_command.h"
#include "tools/logs/compare/check_command.h"
#include "tools/logs/compare/compare_command.h"
#include "tools/logs/trace/trace_command.h"
#include "tools/subcommands.h"
#include "tools/watch/lock_command.h"
#include "tools/watch/watch_command.h"

namespace {

/// It only checks the flags. Then it becomes the optional program that needs gRPC.
int gateway_command(int argc, const char* const* argv) {
  kv::etcd::GatewaySettings settings;
  if (const auto exit_code = kv::etcd::parse_gateway_flags(argc, argv, settings)) {
    return *exit_code;
  }
  const std::string program = kv::tools::beside_us("etcd_gateway");
  std::vector<const char*> words{argv, argv + argc};
  words.front() = program.c_str();
  words.push_back(nullptr);
  ::execv(program.c_str(), const_cast<char* const*>(words.data()));
  kv::host::print_error({kv::etcd::gateway_name, ": ", program, ": ", std::strerror(errno),
                         ". It is optional: `make gateway` builds it"});
  return EXIT_FAILURE;
}

int lesson_command(int argc, const char* const* argv) {
  namespace lessons = kv::lessons;
  return lessons::lesson_command({{1, lessons::play_sockets},
                                  {2, lessons::play_rpc},
                                  {3, lessons::play_two_phase},
                                  {4, lessons::play_paxos},
                                  {5, lessons::play_raft}},
                                 argc, argv);
}

}  // namespace

int main(int argc, char** argv) {
  namespace tools = kv::tools;
  return tools::run_subcommand({{"run", tools::run_command},
                                {"lesson", lesson_command},
                                {"cluster", tools::cluster_command},
                                {"ctl", tools::ctl_command},
                                {"watch", tools::watch_command},
                                {"lock", tools::lock_command},
                                {"backup", tools::backup_command},
                                {"restore", tools::restore_command},
                                {"copy", tools::copy_command},
                                {"bench", tools::bench_command},
                                {"compare", tools::compare_command},
                                {"replay", tools::replay_command},
                                {"trace", tools::trace_command},
                                {"check", tools::check_command},
                                {"judge", tools::judge_command},
                                {"gateway", gateway_command}},
                               argc, argv);
}
