// phase3_sim: two-phase commit in the simulator, with faults.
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
#include "phase3_2pc/replica/choices.h"
#include "phase3_2pc/sim/sim_protocol.h"

namespace {

/// What runs with an operator must reach.
std::vector<kv::sim::RareBranch> rare_branches() {
  return kv::sim::with_common_branches({
      {"operations_max", "too many updates wait"},
      {"transactions_max", "too many transactions"},
      {"forwards_max", "wait for their home"},
      {"reads_waiting_max", "too many reads wait"},
      {"no_lease", "has no lease"},
      {"in_doubt", "event=in_doubt;"},
      {"retry", "event=retry;"},
      {"disk_lost", "event=disk_lost;"},
      {"force_needed", "use --force"},
  });
}

}  // namespace

int main(int argc, char** argv) {
  kv::sim::end_program_at_signals();
  kv::sim::RunnerOptions options{.program = argv[0]};
  kv::two_phase::Choices choices;
  kv::host::Flags flags{"phase3_sim", "Simulates two-phase commit under faults."};
  flags.topic("Runs");
  kv::sim::add_runner_flags(flags, options);
  flags.topic("Protocol");
  kv::two_phase::add_choices(flags, choices);
  bool operated = false;
  flags.topic("Further load");
  flags.add_switch("--operated", operated,
                   "an operator adds, removes and replaces members all the time");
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
  // For the command that repeats a failure.
  options.program += choices.conflict == "home" ? "" : " --conflict " + choices.conflict;
  options.program += operated ? " --operated" : "";
  options.program += choices.presumed == "abort" ? "" : " --presumed " + choices.presumed;
  kv::two_phase::TwoPhaseOptions protocol = kv::two_phase::options_of(choices);
  protocol.note_level = options.log.empty() ? kv::Level::info : kv::Level::debug;
  if (commands) {
    protocol = kv::two_phase::with_eager_sharing(protocol);
  }
  const kv::sim::ProtocolTraits traits{
      .name = "two_phase",
      .context = "phase=3",
      .cluster_sizes = operated ? std::vector<std::uint32_t>{1, 2, 3, 4, 5, 6, 7}
                                : std::vector<std::uint32_t>{1, 3, 5},
      .roles = {"coordinator", "participant"},
      .survives_wiped_disk = operated,
      .tells_the_certain = true,
      .members_change = operated,
      .removes_the_living = operated,
      .survives_narrow_links = true,
      .one_disk_is_enough = true,
      .branches = kv::commands_sim::with_resp_branches(
          operated ? rare_branches() : std::vector<kv::sim::RareBranch>{}, commands),
      .survives_delays = !operated};
  const int exit_code = kv::sim::run_simulations(
      traits,
      [&] {
        return kv::commands_sim::with_resp_clients(
            kv::two_phase::make_simulated_two_phase(protocol, operated), commands);
      },
      options);
  return kv::host::exit_when_printed("phase3_sim", exit_code, kv::sim::exit_wrong_use);
}
