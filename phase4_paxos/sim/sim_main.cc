// phase4_sim: replicas under Multi-Paxos in the simulator.
#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/sim/program/simulator_program.h"
#include "common/wire/log_events.h"
#include "phase4_paxos/roles/threads_default.h"
#include "phase4_paxos/sim/sim_protocol.h"

using namespace kv;

namespace {

/// What runs with an operator must reach.
std::vector<sim::RareBranch> rare_branches() {
  return {
      {"frontend_bytes_max", "too many commands wait"}, sim::branch_of(wire::Event::image_lent),
      sim::branch_of(wire::Event::image_taken),         {"no_member", "is no member"},
      sim::branch_of(wire::Event::leader_given_up),     sim::branch_of(wire::Event::transfer),
      sim::branch_of(wire::Event::transfer_aborted),    {"resigned", "resign is done;"},
      {"too_few_stay", "too few voters stay"},
  };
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

sim::ProtocolTraits traits_of(const paxos::PaxosOptions& paxos, sim::RunFeatures features) {
  const bool operated = features.has(sim::RunFeature::operated);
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
          .branches = rare_branches(),
          .survives_delays = !operated && elects && !is_hasty,
          .elects_leader = elects};
}

std::unique_ptr<sim::Protocol> make(paxos::PaxosOptions paxos, sim::RunFeatures features) {
  const bool operated = features.has(sim::RunFeature::operated);
  if (operated || features.has(sim::RunFeature::restores)) {
    paxos.window_slots = 16;
  }
  if (operated) {
    paxos.log_level = std::min(paxos.log_level, Level::info);  // for rare_branches()
  }
  return paxos::make_simulated_paxos(paxos, features.has(sim::RunFeature::apart), operated);
}

struct Choices {
  bool apart = false;
  std::string memory = "durable";
  bool hasty = false;
  std::string leader = "one";
  std::string reads = "majority";
};

void add_choices(host::Flags& flags, Choices& choices) {
  flags.add_switch(
      "--apart", choices.apart,
      "roles of a replica receive each other's messages late, as with separate threads");
  flags.topic("Protocol");
  flags.add_choice("--acceptor", choices.memory, {"durable", "diskless", "amnesia", "ask-majority"},
                   "what an acceptor knows after a crash; amnesia and ask-majority are UNSAFE, and "
                   "only here to show the failure");
  flags.add_switch("--hasty", choices.hasty,
                   "timeouts as short as the network's delays, so that proposers compete");
  flags.add_choice("--leader", choices.leader, {"one", "none"},
                   "none: each replica proposes for its own clients");
  flags.add_choice("--reads", choices.reads, {"majority", "lease"},
                   "lease: without asking a majority, while clocks are off by 5 % at most");
}

paxos::PaxosOptions options_of(const Choices& choices) {
  paxos::PaxosOptions paxos = paxos::simulated_options();
  paxos.acceptor = acceptor_memory_of(choices.memory);
  paxos.watch_durability = paxos.acceptor == paxos::AcceptorMemory::durable;
  paxos.leadership = choices.leader == "none" ? paxos::Leadership::none : paxos.leadership;
  paxos.reads = choices.reads == "lease" ? paxos::ReadsBy::lease : paxos.reads;
  if (choices.hasty) {
    make_hasty(paxos);
  }
  return paxos;
}

std::string flags_of(const Choices& choices) {
  return (choices.memory == "durable" ? "" : " --acceptor " + choices.memory) +
         (choices.leader == "none" ? " --leader none" : "") +
         (choices.reads == "lease" ? " --reads lease" : "") + (choices.hasty ? " --hasty" : "");
}

}  // namespace

int main(int argc, char** argv) {
  sim::SimulatorProgram program{"phase4_sim", "Runs replicas under Multi-Paxos in the simulator."};
  Choices choices;
  add_choices(program.flags(), choices);
  if (const auto exit_code = program.parse(argc, argv)) {
    return *exit_code;
  }
  paxos::PaxosOptions options = options_of(choices);
  options.log_level = program.writes_logs() ? Level::debug : options.log_level;
  sim::DrawOptions draw{
      .traits = std::bind_front(traits_of, options),
      .has_fixed_members = choices.leader == "none" || choices.memory != "durable",
      .has_role_threads = paxos::roles_have_threads_default};
  draw.named.set(sim::RunFeature::apart, choices.apart);
  return program.run(
      {.draw = draw, .make = std::bind_front(make, options), .flags = flags_of(choices)});
}
