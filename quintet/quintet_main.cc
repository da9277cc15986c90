// The `quintet` command with its subcommands.
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

#include "common/host/process/server_process.h"
#include "common/host/process/standard_output.h"
#include "common/host/process/start_failure.h"
#include "common/host/process/version.h"
#include "common/sim/interrupts.h"
#include "gateway/settings.h"
#include "tools/backup/backup_command.h"
#include "tools/backup/restore_command.h"
#include "tools/cluster/cluster_command.h"
#include "tools/cluster/control/ctl_command.h"
#include "tools/cluster/own_folder.h"
#include "tools/cluster/replay_command.h"
#include "tools/copy/copy_command.h"
#include "tools/judge/judge_command.h"
#include "tools/load/bench_command.h"
#include "tools/logs/compare/check_command.h"
#include "tools/logs/compare/compare_command.h"
#include "tools/logs/trace/trace_command.h"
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

struct Subcommand {
  std::string_view name;
  std::string_view purpose;
  int (*run)(int argc, const char* const* argv);  // argv[0] is the subcommand's name
  int exit_failed = 1;
  bool serves = false;  // then it may run without standard output
};

constexpr std::array subcommands = {
    Subcommand{"run", "runs a phase on the usual ports, and says what to type next",
               kv::tools::run_command, 1, true},
    Subcommand{"cluster", "runs the replicas of a phase as processes", kv::tools::cluster_command,
               1, true},
    Subcommand{"ctl", "shows and changes a running cluster; injects faults into a local one",
               kv::tools::ctl_command},
    Subcommand{"watch", "prints the changes of a key or a prefix", kv::tools::watch_command},
    Subcommand{"lock", "runs a command while it holds a lock", kv::tools::lock_command},
    Subcommand{"backup", "copies the store of a cluster or of a stopped replica into a file",
               kv::tools::backup_command},
    Subcommand{"restore", "founds a new cluster from a backup, or checks one",
               kv::tools::restore_command},
    Subcommand{"copy", "copies keys between Quintet and Redis or Valkey", kv::tools::copy_command},
    Subcommand{"bench", "puts load on a server and prints the results", kv::tools::bench_command},
    Subcommand{"compare", "compares the logs of several runs", kv::tools::compare_command},
    Subcommand{"replay", "repeats the recorded input of a replica", kv::tools::replay_command},
    Subcommand{"trace", "shows one operation's way through all nodes", kv::tools::trace_command},
    Subcommand{"check", "checks whether recorded histories are linearizable",
               kv::tools::check_command, 2},
    Subcommand{"judge", "plays load and faults on your own program, and judges its answers",
               kv::tools::judge_command, 2},
    Subcommand{"gateway", "serves our clients from an etcd cluster", gateway_command, 1, true},
};

constexpr int exit_wrong_use = 2;

void print_help() {
  std::printf("usage: quintet SUBCOMMAND [FLAG...]\n\n");
  for (const Subcommand& subcommand : subcommands) {
    std::printf("  %-10.*s %.*s\n", static_cast<int>(subcommand.name.size()),
                subcommand.name.data(), static_cast<int>(subcommand.purpose.size()),
                subcommand.purpose.data());
  }
  std::printf("\nSee `quintet SUBCOMMAND --help`. --version prints the version.\n");
}

int run(const Subcommand& subcommand, int argc, char** argv) {
  const std::string program = "quintet " + std::string{subcommand.name};
  if (subcommand.serves) {
    kv::host::prepare_server_process(program);
  } else {
    kv::host::exit_when_resources_lack(program, subcommand.exit_failed);
    kv::host::reserve_standard_descriptors();
  }
  return kv::host::exit_when_printed(program, subcommand.run(argc, argv));
}

int wrong_use(const std::string& why) {
  std::fprintf(stderr, "quintet: %s; try `quintet --help`\n", why.c_str());
  return exit_wrong_use;
}

}  // namespace

int main(int argc, char** argv) {
  kv::sim::end_program_at_signals();
  const std::string_view word = argc > 1 ? argv[1] : "";
  if (word.empty()) {
    return wrong_use("which subcommand?");
  }
  if (word == "--help" || word == "-h") {
    print_help();
    return kv::host::exit_when_printed("quintet", EXIT_SUCCESS);
  }
  if (word == "--version") {
    std::printf("%s\n", kv::host::version_line("").c_str());
    return kv::host::exit_when_printed("quintet", EXIT_SUCCESS);
  }
  for (const Subcommand& subcommand : subcommands) {
    if (subcommand.name == word) {
      return run(subcommand, argc - 1, argv + 1);
    }
  }
  return wrong_use("'" + std::string{word} + "' is no subcommand");
}
