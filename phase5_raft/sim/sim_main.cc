// phase5_sim: the store on Raft in the simulator, with faults.
#include <vector>

#include "common/sim/program/simulator_program.h"
#include "common/wire/log_events.h"
#include "phase5_raft/sim/sim_protocol.h"

using namespace kv;

namespace {

/// What runs with an operator must reach.
std::vector<sim::RareBranch> rare_branches() {
  return {
      {"requests_max", "too many requests wait;"},
      {"commit_lag_bytes_max", "too much is not committed"},
      sim::branch_of(wire::Event::image_taken),
      sim::branch_of(wire::Event::image_given_up),
      sim::branch_of(wire::Event::step_down),
      sim::branch_of(wire::Event::leader_given_up),
      sim::branch_of(wire::Event::transfer),
      sim::branch_of(wire::Event::transfer_aborted),
      {"resigned", "resign is done;"},
      {"too_few_stay", "too few voters stay"},
  };
}

sim::ProtocolTraits traits_of(sim::RunFeatures features) {
  const bool operated = features.has(sim::RunFeature::operated);
  return {.name = "raft",
          .context = "phase=5",
          .cluster_sizes = operated ? std::vector<std::uint32_t>{1, 2, 3, 4, 5, 6, 7}
                                    : std::vector<std::uint32_t>{1, 3, 5, 5, 5, 7},
          .roles = {"raft"},
          .survives_wiped_disk = true,
          .members_change = operated,
          .survives_narrow_links = true,
          .branches = rare_branches(),
          .survives_delays = !operated,
          .elects_leader = true};
}

}  // namespace

int main(int argc, char** argv) {
  sim::SimulatorProgram program{"phase5_sim", "Simulates the store on Raft, with faults."};
  if (const auto exit_code = program.parse(argc, argv)) {
    return *exit_code;
  }
  const Level level = program.writes_logs() ? Level::debug : Level::info;
  const auto make = [level](sim::RunFeatures features) {
    return raft::make_simulated_raft(level, features.has(sim::RunFeature::operated));
  };
  return program.run({.draw = {.traits = traits_of}, .make = make});
}
