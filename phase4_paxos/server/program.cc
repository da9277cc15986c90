#include "phase4_paxos/server/program.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "phase4_paxos/replica/paxos_replica.h"
#include "phase4_paxos/roles/threads_default.h"
#include "phase4_paxos/threads/role_threads.h"
#include "server/replica/health/progress_gauges.h"

namespace {

using namespace kv;

const paxos::PaxosReplica& as_paxos(const Replica& replica) {
  return static_cast<const paxos::PaxosReplica&>(replica);
}

std::vector<host::ReplicaGauge> paxos_gauges() {
  return {{"paxos_leads", "1 if a majority has promised this replica's ballot",
           [](const Replica& replica) { return as_paxos(replica).plays("leader"); }},
          {"paxos_round", "the round of the greatest leader's ballot that was heard here",
           [](const Replica& replica) { return static_cast<double>(as_paxos(replica).round()); },
           /*always_fresh=*/true},
          {"paxos_acceptor_remembers", "1 if this replica's acceptor runs and has its memory",
           [](const Replica& replica) { return as_paxos(replica).acceptor_remembers(); },
           /*always_fresh=*/true},
          {"paxos_slot_applied", "the last slot that this replica has applied",
           [](const Replica& replica) {
             return static_cast<double>(as_paxos(replica).applied().value);
           }}};
}

server::ReplicaProgress progress_of(const Replica& replica) {
  const paxos::PaxosReplica::Gauges& gauges = as_paxos(replica).gauges();
  const std::uint64_t applied = as_paxos(replica).applied().value;
  return {.applied_entries = applied,
          .lag_entries = std::max(gauges.chosen.value, applied) - applied,
          .store_bytes = gauges.store_bytes,
          .store_used_bytes = gauges.store_used_bytes,
          .store_items = gauges.store_items};
}

/// Some round trips and syncs within a machine or a rack. Too short to matter where round trips are
/// long.
constexpr Duration gather_default = std::chrono::milliseconds{5};

struct Settings {
  paxos::PaxosOptions paxos;
  std::string memory = "durable";
  std::string leader = "one";
  std::string reads = "majority";
  bool colocate = !paxos::roles_have_threads_default;
};

void add_flags(host::Flags& flags, Settings& settings) {
  flags.add_choice("--acceptor", settings.memory, {"durable", "diskless"},
                   "where a restarted acceptor gets its promises from: its disk, or "
                   "a majority of the others (crash vectors); the same at all "
                   "replicas, as long as their disks are used");
  flags.add_switch("--colocate", settings.colocate,
                   "all roles of this replica on one thread; otherwise each has its own. Always on "
                   "with --record");
  flags.add_choice("--leader", settings.leader, {"one", "none"},
                   "none: each replica proposes for its own clients, and proposers compete; "
                   "the same at all replicas");
  flags.add_choice("--reads", settings.reads, {"majority", "lease"},
                   "lease: the leader answers reads without asking a majority, while they "
                   "have promised to follow no other. NEEDS GOOD CLOCKS: none may be wrong by more "
                   "than 5 %, or jump. The same at all replicas");
  flags.add("--back-off", settings.paxos.back_off,
            "with --leader none: how long a proposer that lost waits before its next ballot, at "
            "first; 0 shows the live-lock");
  flags.add(
      "--election-min", settings.paxos.election_min,
      "a proposer that hears no leader for this time, or a little longer, tries to become leader");
  flags.add("--election-max", settings.paxos.election_max, "the longest such time");
  flags.add("--beat", settings.paxos.beat_every, "how often an idle leader sends a heartbeat");
  flags.add("--pipeline", settings.paxos.pipeline_slots, {.least = 1, .most = 1024},
            "slots that may be proposed and not yet chosen; commands collect meanwhile");
  settings.paxos.gather = gather_default;
  flags.add(
      "--gather", settings.paxos.gather,
      "the longest time that commands wait for the previous slot; a single command never waits");
  flags.finally([&settings]() -> Result<> {
    settings.paxos.acceptor = settings.memory == "durable" ? paxos::AcceptorMemory::durable
                                                           : paxos::AcceptorMemory::diskless;
    settings.paxos.leadership =
        settings.leader == "one" ? paxos::Leadership::one : paxos::Leadership::none;
    settings.paxos.reads =
        settings.reads == "lease" ? paxos::ReadsBy::lease : paxos::ReadsBy::majority;
    if (settings.paxos.reads == paxos::ReadsBy::lease &&
        settings.paxos.leadership == paxos::Leadership::none) {
      return Error{"--reads lease needs a leader: it can't be used with --leader none"};
    }
    if (settings.paxos.election_max < settings.paxos.election_min ||
        settings.paxos.election_min <= 2 * settings.paxos.beat_every) {
      return Error{"--election-min must be more than two --beat and not above --election-max"};
    }
    return {};
  });
}

std::unique_ptr<Replica> make(const server::ReplicaSettings& given, const Settings& settings) {
  paxos::PaxosOptions options = settings.paxos;
  options.seed = given.seed;
  options.log_level = given.log_level;
  options.mark_after = given.syncs ? servers_mark_after : Duration{};
  options.feature_level_max = given.feature_level_max;
  std::unique_ptr<paxos::PaxosReplica> replica =
      settings.colocate || given.recorded
          ? std::make_unique<paxos::PaxosReplica>(given.self, given.nodes, options)
          : std::make_unique<paxos::RoleThreads>(given.self, given.nodes, options);
  replica->set_address(given.address);
  return replica;
}

}  // namespace

server::ReplicaProgram quintet::paxos_program() {
  const auto settings = std::make_shared<Settings>();
  return {.name = "phase4_server",
          .purpose = "A replica of a key-value store, by Multi-Paxos.",
          .phase = host::Phase::paxos,
          .add_flags = [=](host::Flags& flags) { add_flags(flags, *settings); },
          .make = [=](const server::ReplicaSettings& given) { return make(given, *settings); },
          .roles = {"proposer", "acceptor", "learner"},
          .gauges = server::with_progress(progress_of, paxos_gauges()),
          .serving = [](const Replica& replica) { return as_paxos(replica).serves(); },
          .members_change = true,
          .choices = [=] { return "--acceptor " + settings->memory; },
          .manners = [=] { return "--leader " + settings->leader; },
          .advised = [=] { return "--reads " + settings->reads; },
          .quorum = server::Quorum::majority,
          .election_max = [=] { return settings->paxos.election_max; },
          .reads_are_recorded = [=] { return settings->leader == "none"; }};
}
