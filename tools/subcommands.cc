#include "tools/subcommands.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "common/os/process/interrupts.h"
#include "common/os/process/server_process.h"
#include "common/os/process/standard_output.h"
#include "common/os/process/start_failure.h"
#include "common/os/process/version.h"

namespace kv::tools {
namespace {

struct Subcommand {
  std::string_view topic;
  std::string_view name;
  std::string_view purpose;
  int exit_failed = 1;
  bool serves = false;  // then it may run without standard output
};

constexpr std::string_view for_course = "For the course";
constexpr std::string_view for_trials = "Clusters, load and debugging";
constexpr std::string_view for_data = "Data of a cluster";

/// In the order of --help.
constexpr std::array subcommands = {
    Subcommand{for_course, "run", "runs a phase on the usual ports, and says what to type next", 1,
               true},
    Subcommand{for_course, "lesson", "plays a moment at which a rule matters, and explains it"},
    Subcommand{for_course, "ctl",
               "shows and changes a running cluster; injects faults into a local one"},
    Subcommand{for_course, "compare", "compares the logs of several runs"},
    Subcommand{for_course, "trace", "prints what a run's servers did, or one operation's way"},
    Subcommand{for_course, "check", "checks whether recorded histories are linearizable", 2},
    Subcommand{for_course, "judge",
               "plays load and faults on your own program, and judges its answers", 2},
    Subcommand{for_trials, "cluster", "runs the replicas of a phase as processes", 1, true},
    Subcommand{for_trials, "bench", "puts load on a server and prints the results"},
    Subcommand{for_trials, "replay", "repeats the recorded input of a replica"},
    Subcommand{for_trials, "gateway", "serves our clients from an etcd cluster", 1, true},
    Subcommand{for_data, "watch", "prints the changes of a key or a prefix"},
    Subcommand{for_data, "lock", "runs a command while it holds a lock"},
    Subcommand{for_data, "backup",
               "copies the store of a cluster or of a stopped replica into a file"},
    Subcommand{for_data, "restore", "founds a new cluster from a backup, or checks one"},
    Subcommand{for_data, "copy", "copies keys between Quintet and Redis or Valkey"},
};

constexpr int exit_wrong_use = 2;

void print_help() {
  constexpr std::size_t purpose_column = 13;
  std::printf("Runs clusters and load, and reads their logs.\n");
  std::printf("Usage: quintet SUBCOMMAND [FLAG...]\n");
  std::string_view topic;
  for (const Subcommand& subcommand : subcommands) {
    if (subcommand.topic != topic) {
      topic = subcommand.topic;
      std::printf("\n%.*s:\n", static_cast<int>(topic.size()), topic.data());
    }
    std::string line = "  " + std::string{subcommand.name};
    line.resize(purpose_column, ' ');
    line.append(subcommand.purpose).append("\n");
    std::fputs(host::fitted_for(STDOUT_FILENO, line, purpose_column).c_str(), stdout);
  }
  std::printf("\nSee `quintet SUBCOMMAND --help`. --version prints the version.\n");
}

int run(const Subcommand& subcommand, std::initializer_list<LinkedSubcommand> linked, int argc,
        char** argv) {
  const std::string program = "quintet " + std::string{subcommand.name};
  const auto* const code = std::ranges::find(linked, subcommand.name, &LinkedSubcommand::name);
  if (code == linked.end()) {
    host::print_error({program, ": only the whole program has it: `make build/bin/quintet`"});
    return subcommand.exit_failed;
  }
  if (subcommand.serves) {
    host::prepare_server_process(program);
  } else {
    host::exit_when_resources_lack(program, subcommand.exit_failed);
    host::reserve_standard_descriptors();
  }
  return host::exit_when_printed(program, code->run(argc, argv));
}

int wrong_use(const std::string& why) {
  host::print_message("quintet", why + "; try `quintet --help`");
  return exit_wrong_use;
}

}  // namespace

int run_subcommand(std::initializer_list<LinkedSubcommand> linked, int argc, char** argv) {
  sim::end_program_at_signals();
  const std::string_view word = argc > 1 ? argv[1] : "";
  if (word.empty()) {
    return wrong_use("which subcommand?");
  }
  if (word == "--help" || word == "-h") {
    print_help();
    return host::exit_when_printed("quintet", EXIT_SUCCESS);
  }
  if (word == "--version") {
    std::printf("%s\n", host::version_line("").c_str());
    return host::exit_when_printed("quintet", EXIT_SUCCESS);
  }
  for (const Subcommand& subcommand : subcommands) {
    if (subcommand.name == word) {
      return run(subcommand, linked, argc - 1, argv + 1);
    }
  }
  return wrong_use("'" + std::string{word} + "' is not a subcommand");
}

}  // namespace kv::tools
