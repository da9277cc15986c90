// phase5_sim: the store on Raft in the simulator, with faults.
#include <string>
#include <vector>

#include "common/os/flags.h"
#include "common/os/process/interrupts.h"
#include "common/os/process/standard_output.h"
#include "common/sim/coverage.h"
#include "common/sim/dialects/resp_clients.h"
#include "common/sim/operator/restore_drill.h"
#include "common/sim/runner.h"
#include "common/sim/runner_flags.h"
#include "phase5_raft/sim/sim_protocol.h"

namespace {

/// What runs with an operator must reach.
std::vector<kv::sim::RareBranch> rare_branches() {
  return kv::sim::with_common_branches({
      {"requests_max", "too many requests wait;"},
      {"commit_lag_bytes_max", "too much is not committed"},
      {"image_taken", "event=image_taken;"},
      {"image_given_up", "event=image_given_up;"},
      {"step_down", "event=step_down;"},
      {"leader_given_up", "event=leader_given_up;"},
      {"transfer", "event=transfer;"},
      {"transfer_aborted", "event=transfer_aborted;"},
      {"resigned", "resign is done;"},
      {"too_few_stay", "too few voters stay"},
  });
}

}  // namespace

int main(int argc, char** argv) {
  kv::sim::end_program_at_signals();
  kv::sim::RunnerOptions options{.program = argv[0]};
  kv::host::Flags flags{"phase5_sim", "Simulates the store on Raft, with faults."};
  flags.topic("Runs");
  kv::sim::add_runner_flags(flags, options);
  bool operated = false;
  flags.topic("Further load");
  flags.add_switch("--operated", operated,
                   "an operator changes who votes and who leads, and replaces lost disks, all the "
                   "while");
  bool commands = false;
  flags.add_switch("--commands", commands, kv::commands_sim::flag_help);
  flags.add_switch("--restores", options.restores, kv::sim::restores_help);
  flags.finally([&]() -> std::string {
    return options.restores && (operated || commands) ? "--restores: it takes no further load" : "";
  });
  flags.show_first({"--seed", "--seeds", "--scenario", "--log"});
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  options.program += commands ? " --commands" : options.restores ? " --restores" : "";
  if (operated) {
    options.program += " --operated";  // for the command that repeats a failure
  }
  kv::sim::ProtocolTraits traits{.name = "raft",
                                 .context = "phase=5",
                                 .cluster_sizes = {1, 3, 5, 5, 5, 7},
                                 .roles = {"raft"},
                                 .survives_wiped_disk = true,
                                 .members_change = operated,
                                 .survives_narrow_links = true,
                                 .survives_delays = !operated,
                                 .elects_leader = true};
  if (operated) {
    traits.cluster_sizes = {1, 2, 3, 4, 5, 6, 7};
    traits.branches = rare_branches();
  }
  traits.branches = kv::commands_sim::with_resp_branches(traits.branches, commands);
  const kv::Level level = options.log.empty() ? kv::Level::info : kv::Level::debug;
  const int exit_code = kv::sim::run_simulations(
      traits,
      [=] {
        return kv::commands_sim::with_resp_clients(kv::raft::make_simulated_raft(level, operated),
                                                   commands);
      },
      options);
  return kv::host::exit_when_printed("phase5_sim", exit_code, kv::sim::exit_wrong_use);
}
