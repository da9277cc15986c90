// phase3_sim: two-phase commit in the simulator, with faults.
#include <string>
#include <vector>

#include "common/sim/program/simulator_program.h"
#include "common/wire/log_events.h"
#include "phase3_2pc/replica/choices.h"
#include "phase3_2pc/sim/sim_protocol.h"

using namespace kv;

namespace {

/// What runs with an operator must reach.
std::vector<sim::RareBranch> rare_branches() {
  return {
      {"operations_max", "too many updates wait"},
      {"transactions_max", "too many transactions"},
      {"forwards_max", "wait for their home"},
      {"reads_waiting_max", "too many reads wait"},
      {"no_lease", "has no lease"},
      sim::branch_of(wire::Event::in_doubt),
      sim::branch_of(wire::Event::retry),
      sim::branch_of(wire::Event::disk_lost),
      {"force_needed", "use --force"},
  };
}

sim::ProtocolTraits traits_of(sim::RunFeatures features) {
  const bool operated = features.has(sim::RunFeature::operated);
  return {.name = "two_phase",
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
          .branches = rare_branches(),
          .survives_delays = !operated};
}

std::string flags_of(const two_phase::Choices& choices) {
  const bool is_usual = choices.vote_timeout == two_phase::Choices{}.vote_timeout;
  return (choices.conflict == "home" ? "" : " --conflict " + choices.conflict) +
         (choices.presumed == "abort" ? "" : " --presumed " + choices.presumed) +
         (is_usual ? "" : " --vote-timeout " + std::to_string(choices.vote_timeout.count()) + "us");
}

}  // namespace

int main(int argc, char** argv) {
  sim::SimulatorProgram program{"phase3_sim", "Simulates two-phase commit under faults."};
  two_phase::Choices choices;
  program.flags().topic("Protocol");
  two_phase::add_choices(program.flags(), choices);
  if (const auto exit_code = program.parse(argc, argv)) {
    return *exit_code;
  }
  two_phase::TwoPhaseOptions options = two_phase::options_of(choices);
  options.log_level = program.writes_logs() ? Level::debug : Level::info;
  const auto make = [&options](sim::RunFeatures features) {
    return two_phase::make_simulated_two_phase(
        features.has(sim::RunFeature::commands) ? two_phase::with_eager_sharing(options) : options,
        features.has(sim::RunFeature::operated));
  };
  return program.run({.draw = {.traits = traits_of}, .make = make, .flags = flags_of(choices)});
}
