// claims_sim: tells simulated runs as `quintet run` would, and compares each claim with what has
// really happened.
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>

#include "common/core/random.h"
#include "common/os/flags.h"
#include "common/os/process/interrupts.h"
#include "common/os/process/standard_output.h"
#include "common/sim/swarm.h"
#include "phase3_2pc/replica/choices.h"
#include "phase3_2pc/sim/sim_protocol.h"
#include "phase4_paxos/sim/sim_protocol.h"
#include "phase5_raft/sim/sim_protocol.h"
#include "tests/claims/claim_checks.h"
#include "tests/claims/watched_run.h"
#include "tools/logs/steps/scene_text.h"
#include "tools/logs/steps/server_text.h"

namespace kv::claims {
namespace {

struct Options {
  std::uint32_t phase = 4;
  std::uint64_t seed = 1;
  std::uint64_t seeds = 1;
  two_phase::Choices two_phase{};
  std::string leader = "one";
  bool prints_log = false;
};

/// What a seed has besides its faults.
struct RunFeatures {
  bool is_operated = false;  // its members change
  bool restarts = false;     // all nodes at once
  bool has_leases = false;
  bool is_diskless = false;
};

RunFeatures features_of(const Options& options, std::uint64_t seed) {
  Random random{seed};
  RunFeatures features;
  features.is_operated = random.chance(0.5) && options.leader == "one";  // or Paxos refuses
  features.restarts = random.chance(0.4);
  features.has_leases = options.phase == 4 && options.leader == "one" && random.chance(0.25);
  // Diskless acceptors keep their members, and don't survive a restart of all.
  features.is_diskless =
      options.phase == 4 && !features.is_operated && !features.restarts && random.chance(0.5);
  return features;
}

std::unique_ptr<sim::Protocol> make_protocol(const Options& options, const RunFeatures& features) {
  if (options.phase == 3) {
    two_phase::TwoPhaseOptions two_phase = options_of(options.two_phase);
    two_phase.log_level = Level::debug;
    return make_simulated_two_phase(two_phase, features.is_operated);
  }
  paxos::PaxosOptions paxos = paxos::simulated_options();
  paxos.log_level = Level::debug;
  paxos.watch_durability = !features.is_diskless;
  paxos.acceptor = features.is_diskless ? paxos::AcceptorMemory::diskless : paxos.acceptor;
  paxos.reads = features.has_leases ? paxos::ReadsBy::lease : paxos.reads;
  paxos.window_slots = features.is_operated ? 16 : paxos.window_slots;
  paxos.leadership = options.leader == "none" ? paxos::Leadership::none : paxos.leadership;
  return options.phase == 4 ? make_simulated_paxos(paxos, false, features.is_operated)
                            : raft::make_simulated_raft(Level::debug, features.is_operated);
}

/// The faults of the protocol's own simulator. Its load is cut down and spread over their time,
/// since a scene takes far longer than its operation.
sim::Scenario scenario_of(std::uint32_t phase, const RunFeatures& features, std::uint64_t seed) {
  using Roles = std::vector<std::string_view>;
  sim::Scenario scenario =
      sim::draw_scenario({.name = "claims",
                          .context = "",
                          .cluster_sizes = {1, 3, 3, 4, 5, 5, 5, 7},
                          .roles = phase == 3   ? Roles{"coordinator", "participant"}
                                   : phase == 4 ? Roles{"proposer", "acceptor", "learner", "all"}
                                                : Roles{"raft"},
                          .survives_wiped_disk = phase != 3 || features.is_operated,
                          .clock_off_max = features.has_leases ? sim::percent(5) : sim::Share{},
                          .members_change = features.is_operated,
                          .one_disk_is_enough = phase == 3},
                         seed);
  Duration faults_end = std::chrono::milliseconds{100};
  for (const sim::Fault& fault : scenario.faults) {
    faults_end = std::max(faults_end, fault.at + fault.lasts.value_or(Duration{}));
  }
  for (std::uint32_t node = 1; features.restarts && node <= scenario.nodes; ++node) {
    sim::Fault& crash = scenario.faults.emplace_back();
    crash.at = faults_end * 2 / 3;
    crash.lasts = std::chrono::milliseconds{20};
    crash.who = std::to_string(node);
  }
  sim::Load& load = scenario.load;
  load.clients = std::min(load.clients, 6U);
  load.keys = std::min(load.keys, 4U);
  load.operations = std::min(load.operations, 120U);
  load.think.high = std::max<Duration>(load.think.high, faults_end * load.clients / 60);
  return scenario;
}

std::vector<logs::Scene> scenes_in(const std::vector<logs::TimedLine>& lines) {
  std::vector<logs::Scene> scenes;
  read_scenes(lines, logs::SceneReader{SIZE_MAX},
              [&](const logs::Scene& scene) { scenes.push_back(scene); });
  return scenes;
}

/// A second `quintet run` on the same data knows nothing of the first one. Empty without a restart.
std::vector<logs::TimedLine> lines_after_restart(const WatchedRun& run) {
  const Truth& truth = run.truth;
  const auto restart = std::ranges::find_if(run.lines, [&truth](const logs::TimedLine& line) {
    const auto runs = [&](std::uint32_t node) {
      return truth.was(node, {line.at + 1, line.at + 1}, std::mem_fn(&NodeState::is_up));
    };
    return line.text.contains(" event=crash") && truth.nodes_that(runs).empty();
  });
  std::vector<logs::TimedLine> lines{restart, run.lines.end()};
  if (!lines.empty()) {
    lines.insert(lines.begin(), run.lines.front());  // it has the flags
  }
  return lines;
}

/// How often each kind of claim was checked.
struct Tally {
  std::map<logs::Fact, std::uint64_t> facts;
  std::uint64_t fetches = 0;      // in the scene of a write
  std::uint64_t dead_voters = 0;  // of a leader that steps down

  void add(const logs::Scene& scene) {
    for (const logs::Claim& claim : scene.claims) {
      ++facts[claim.fact];
      fetches += scene.writes && (claim.message == logs::MessageKind::learned ||
                                  claim.reason == logs::Reason::mismatch);
      dead_voters += scene.kind == logs::Scene::Kind::messages && claim.fact == logs::Fact::failed;
    }
  }
};

bool holds(const Options& options, std::uint64_t seed, Tally& tally) {
  const RunFeatures features = features_of(options, seed);
  const std::unique_ptr<sim::Protocol> protocol = make_protocol(options, features);
  WatchedRun run =
      watch_run(*protocol, options.phase, scenario_of(options.phase, features, seed), seed);
  run.truth.has_leases = features.has_leases;
  for (const logs::TimedLine& line :
       options.prints_log ? run.lines : std::vector<logs::TimedLine>{}) {
    fmt::print("{}\n", line.text);
  }
  const std::vector<logs::Scene> scenes = scenes_in(run.lines);
  for (const logs::Scene& scene : scenes) {
    tally.add(scene);
  }
  const std::vector<logs::Scene> restarted = scenes_in(lines_after_restart(run));
  std::optional<Untruth> found = find_false_claim(scenes, run.truth);
  found = found ? found : find_false_row(scenes, run.truth);
  found = found ? found : find_false_row(restarted, run.truth);
  found = found ? found : find_untold_event(scenes, run.truth);
  std::vector<std::string> text;
  make_server_text(run.lines, [&text](const std::string& line) { text.push_back(line); });
  found = found ? found : find_false_line(text, run.truth);
  if (run.violation) {
    found = {run.violation->invariant, run.violation->detail};
  }
  if (found) {
    fmt::print(
        "broken: {}\n  seed {}, {}\n{}", found->rule, seed, found->detail,
        found->scene == nullptr ? "" : found->scene->op + " " + terminal_text(*found->scene));
  }
  return !found;
}

int run_seeds(const Options& options) {
  Tally tally;
  std::uint64_t broken = 0;
  for (std::uint64_t number = 0; number < options.seeds; ++number) {
    broken += holds(options, options.seed + number, tally) ? 0 : 1;
  }
  std::uint64_t claims = 0;
  for (const auto& [fact, count] : tally.facts) {
    claims += count;
  }
  using enum logs::Fact;
  auto& facts = tally.facts;
  fmt::print(
      "{} claims. Among them: {} groups, {} repetitions, {} adoptions, {} chosen unnoticed, {} "
      "deletions, {} step-downs, {} split votes, {} aborts of blocked participants, {} malformed "
      "packets, {} fetches for a write, {} dead voters\n{} passed, {} failed\n",
      claims, facts[shares], facts[repetition], facts[adopts], facts[unnoticed], facts[truncates],
      facts[steps_down], facts[split_vote], facts[aborts_at_last], facts[malformed], tally.fetches,
      tally.dead_voters, options.seeds - broken, broken);
  return broken == 0 ? 0 : 1;
}

}  // namespace
}  // namespace kv::claims

int main(int argc, char** argv) {
  kv::sim::end_program_at_signals();
  kv::claims::Options options;
  kv::host::Flags flags{"claims_sim", "Checks that the steps of simulated runs are true."};
  flags.add("--phase", options.phase, {.least = 3, .most = 5}, "which protocol");
  flags.add("--seed", options.seed, {}, "the first seed");
  flags.add("--seeds", options.seeds, {.least = 1}, "how many");
  kv::two_phase::add_choices(flags, options.two_phase);
  flags.add_choice("--leader", options.leader, {"one", "none"}, "of Paxos");
  flags.add_switch("--print-log", options.prints_log, "prints the log of each run");
  flags.finally([&options] {
    const bool is_usual =
        options.two_phase.conflict == "home" && options.two_phase.presumed == "abort";
    return options.phase != 4 && options.leader != "one" ? kv::Error{"--leader is for phase 4"}
           : options.phase != 3 && !is_usual
               ? kv::Error{"--conflict and --presumed are for phase 3"}
               : kv::Result<>{};
  });
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  return kv::host::exit_when_printed("claims_sim", kv::claims::run_seeds(options), 2);
}
