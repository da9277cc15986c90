// phase4_sim: replicas under Multi-Paxos in the simulator.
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
#include "phase4_paxos/sim/sim_protocol.h"

using namespace kv;

namespace {

/// What runs with an operator must reach.
std::vector<sim::RareBranch> rare_branches() {
  return sim::with_common_branches({
      {"frontend_bytes_max", "too many commands wait"},
      {"image_lent", "event=image_lent;"},
      {"image_taken", "event=image_taken;"},
      {"no_member", "is no member"},
      {"leader_given_up", "event=leader_given_up;"},
      {"transfer", "event=transfer;"},
      {"transfer_aborted", "event=transfer_aborted;"},
      {"resigned", "resign is done;"},
      {"too_few_stay", "too few voters stay"},
  });
}

paxos::AcceptorMemory acceptor_memory_of(const std::string& name) {
  return name == "durable"    ? paxos::AcceptorMemory::durable
         : name == "diskless" ? paxos::AcceptorMemory::diskless
         : name == "amnesia"  ? paxos::AcceptorMemory::amnesia
                              : paxos::AcceptorMemory::ask_majority;
}

void make_hasty(paxos::PaxosOptions& paxos) {
  paxos.election_min = std::chrono::milliseconds{20};
  paxos.election_max = std::chrono::milliseconds{90};
  paxos.beat_every = std::chrono::milliseconds{16};
  paxos.resend_after = std::chrono::milliseconds{10};
}

sim::ProtocolTraits traits_of(const paxos::PaxosOptions& paxos, bool operated, bool commands) {
  const bool elects = paxos.leadership == paxos::Leadership::one;
  const bool is_hasty = paxos.election_min < paxos::PaxosOptions{}.election_min;
  return {.name = "paxos",
          .context = "phase=4",
          .cluster_sizes = operated ? std::vector<std::uint32_t>{1, 2, 3, 4, 5, 6, 7}
                                    : std::vector<std::uint32_t>{3, 3, 5, 5, 4},
          .roles = {"proposer", "acceptor", "learner", "all"},
          .survives_wiped_disk = true,
          .clock_off_max = paxos.reads == paxos::ReadsBy::lease ? sim::percent(5) : sim::Share{},
          .members_change = operated,
          .survives_narrow_links = true,
          .branches = commands_sim::with_resp_branches(
              operated ? rare_branches() : std::vector<sim::RareBranch>{}, commands),
          .survives_delays = !operated && elects && !is_hasty,
          .elects_leader = elects};
}

}  // namespace

int main(int argc, char** argv) {
  kv::sim::end_program_at_signals();
  host::Flags flags{"phase4_sim", "Runs replicas under Multi-Paxos in the simulator."};
  sim::RunnerOptions options{.program = argv[0]};
  flags.topic("Runs");
  sim::add_runner_flags(flags, options);
  std::string memory = "durable";
  flags.topic("Protocol");
  flags.add_choice("--acceptor", memory, {"durable", "diskless", "amnesia", "ask-majority"},
                   "what an acceptor knows after a crash; amnesia and ask-majority are UNSAFE, and "
                   "only here to show the failure");
  bool hasty = false;
  flags.add_switch("--hasty", hasty,
                   "timeouts as short as the network's delays, so that proposers compete");
  bool apart = false;
  flags.add_switch(
      "--apart", apart,
      "roles of a replica receive each other's messages late, as with separate threads");
  std::string leader = "one";
  flags.add_choice("--leader", leader, {"one", "none"},
                   "none: each replica proposes for its own clients");
  std::string reads = "majority";
  flags.add_choice("--reads", reads, {"majority", "lease"},
                   "lease: without asking a majority, while clocks are off by 5 % at most");
  bool operated = false;
  flags.topic("Further load");
  flags.add_switch("--operated", operated,
                   "an operator adds and removes members, and replaces lost disks, all the time");
  bool commands = false;
  flags.add_switch("--commands", commands, commands_sim::flag_help);
  flags.add_switch("--restores", options.restores, sim::restores_help);
  flags.finally([&]() -> std::string {
    return options.restores && (operated || commands) ? "--restores: it takes no further load" : "";
  });
  flags.show_first({"--seed", "--seeds", "--scenario", "--log"});
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  options.program += commands ? " --commands" : options.restores ? " --restores" : "";
  paxos::PaxosOptions paxos = paxos::simulated_options();
  paxos.acceptor = acceptor_memory_of(memory);
  paxos.watch_durability = paxos.acceptor == paxos::AcceptorMemory::durable;
  paxos.leadership = leader == "none" ? paxos::Leadership::none : paxos.leadership;
  options.program += leader == "none" ? " --leader none" : "";
  paxos.reads = reads == "lease" ? paxos::ReadsBy::lease : paxos.reads;
  options.program += reads == "lease" ? " --reads lease" : "";
  options.program += operated ? " --operated" : "";
  if (hasty) {
    make_hasty(paxos);
    options.program += " --hasty";
  }
  options.program += apart ? " --apart" : "";
  options.program += memory == "durable" ? "" : " --acceptor " + memory;
  paxos.window_slots = operated || options.restores ? 16 : paxos.window_slots;
  paxos.note_level = operated ? Level::info : paxos.note_level;  // for rare_branches()
  paxos.note_level = options.log.empty() ? paxos.note_level : Level::debug;
  const int exit_code = sim::run_simulations(
      traits_of(paxos, operated, commands),
      [&] {
        return commands_sim::with_resp_clients(paxos::make_simulated_paxos(paxos, apart, operated),
                                               commands);
      },
      options);
  return host::exit_when_printed("phase4_sim", exit_code, sim::exit_wrong_use);
}
