#include "common/sim/program/simulator_program.h"

#include <cstdio>
#include <utility>
#include <vector>

#include "common/os/process/interrupts.h"
#include "common/os/process/standard_output.h"
#include "common/sim/coverage.h"
#include "common/sim/dialects/resp_clients.h"
#include "common/sim/draw/run_source.h"
#include "common/sim/operator/restore_drill.h"
#include "common/sim/runner_flags.h"

namespace kv::sim {
namespace {

/// Returns traits whose branches are those of all the possible features together.
ProtocolTraits traits_of_all_runs(const DrawOptions& draw, RunFeatures possible) {
  ProtocolTraits traits = draw.traits(possible);
  std::vector<RareBranch>& branches = traits.branches;
  branches = possible.has(RunFeature::operated) ? with_common_branches(branches)
                                                : std::vector<RareBranch>{};
  branches = dialects_sim::with_resp_branches(branches, possible.has(RunFeature::commands));
  if (possible.has(RunFeature::restores)) {
    const std::vector<RareBranch> more = traits_of_restores(traits).branches;
    branches.append_range(more);
  }
  return traits;
}

std::unique_ptr<Protocol> make_protocol(const ChosenProtocol& chosen, RunFeatures features) {
  std::unique_ptr<Protocol> protocol = chosen.make(features);
  if (features.has(RunFeature::restores)) {
    dynamic_cast<OperatedProtocol&>(*protocol).operate_by_restores();
  }
  return dialects_sim::with_resp_clients(std::move(protocol), features.has(RunFeature::commands));
}

}  // namespace

SimulatorProgram::SimulatorProgram(const std::string& name, const std::string& purpose)
    : name_(name), flags_(name, purpose) {
  end_program_at_signals();
  flags_.topic("Runs");
  add_seed_flags(flags_, options_);
  flags_.topic("Features (each seed draws some, unless you name them)");
  flags_.add_switch("--commands", commands_, dialects_sim::flag_help);
  flags_.add_switch("--operated", operated_,
                    "an operator adds, removes and replaces members all the time");
  flags_.add_switch("--restores", options_.restores, restores_help);
  add_machine_flags(flags_, options_);
  flags_.show_first({"--seed", "--seeds", "--scenario", "--log"});
}

std::optional<int> SimulatorProgram::parse(int argc, const char* const* argv) {
  options_.program = argv[0];
  return flags_.parse(argc, argv);
}

RunFeatures SimulatorProgram::named_features() const {
  RunFeatures named;
  named.set(RunFeature::commands, commands_);
  named.set(RunFeature::operated, operated_);
  named.set(RunFeature::restores, options_.restores);
  named.set(RunFeature::volumes, options_.volumes);
  named.set(RunFeature::ailing, options_.ailing);
  return named;
}

int SimulatorProgram::run(ChosenProtocol protocol) const {
  DrawOptions& draw = protocol.draw;
  draw.named = draw.named | named_features();
  const bool draws = options_.scenario.empty();
  if (draws && draw.has_fixed_members && (operated_ || options_.restores)) {
    std::fprintf(stderr, "%s: %s: the members can't change with%s; leave out one of these flags\n",
                 name_.c_str(), operated_ ? "--operated" : "--restores", protocol.flags.c_str());
    return exit_wrong_use;
  }
  const RunFeatures possible = draws ? possible_features(draw) : draw.named;
  const RunSource source{
      .traits = traits_of_all_runs(draw, possible),
      .named = draw.named,
      .counted = draws ? possible : RunFeatures{},
      .draw = [&draw](std::uint64_t seed) { return draw_run(draw, seed); },
      .make = [&protocol](RunFeatures features) { return make_protocol(protocol, features); }};
  RunnerOptions options = options_;
  options.program += protocol.flags;
  return host::exit_when_printed(name_, run_simulations(source, options), exit_wrong_use);
}

}  // namespace kv::sim
