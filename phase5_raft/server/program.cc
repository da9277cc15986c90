#include "phase5_raft/server/program.h"

#include <algorithm>
#include <memory>

#include "phase5_raft/replica/raft_replica.h"
#include "server/replica/health/progress_gauges.h"

namespace kv::raft {
namespace {

constexpr Duration election_timeout_min = std::chrono::milliseconds{20};

/// Some round trips and syncs within a machine or a rack. Too short to matter where round trips are
/// long.
constexpr Duration gather_default = std::chrono::milliseconds{5};

void add_flags(host::Flags& flags, RaftReplicaOptions& options) {
  options.gather = gather_default;
  flags.add(
      "--gather", options.gather,
      "the longest time that commands wait until earlier ones are committed; a single command "
      "never waits");
  flags.add("--election-timeout", options.election_timeout,
            "how long a follower without a leader waits before it asks for votes: this time to "
            "twice this time; "
            "heartbeats come eight times as often");
  flags.finally([&options] {
    return options.election_timeout < election_timeout_min
               ? Error{"--election-timeout: 20ms is the least"}
               : Result<>{};
  });
}

std::unique_ptr<Replica> make(const server::ReplicaSettings& settings, RaftReplicaOptions options) {
  options.heartbeat_every = options.election_timeout / 8;
  options.seed = settings.seed;
  options.log_level = settings.log_level;
  options.disks.mark_after = settings.syncs ? servers_mark_after : Duration{};
  options.feature_level_max = settings.feature_level_max;
  options.tells_first_commit = true;
  auto replica = std::make_unique<RaftReplica>(settings.self, settings.nodes, options);
  replica->set_address(settings.address);
  return replica;
}

const RaftStore* raft_store_of(const Replica& replica) {
  return static_cast<const RaftReplica&>(replica).raft_store();
}

/// A gauge of the role; 0 while it is down.
template <typename Read>
std::function<double(const Replica&)> gauge(Read read) {
  return [read](const Replica& replica) {
    const RaftStore* raft_store = raft_store_of(replica);
    return raft_store == nullptr ? 0.0 : static_cast<double>(read(*raft_store));
  };
}

std::vector<host::ReplicaGauge> gauges() {
  return {
      {"raft_term", "The current term.",
       gauge([](const RaftStore& raft_store) { return raft_store.raft().term().value; }),
       true},  // `quintet ctl` uses it to find the newer of two leaders
      {"raft_leader", "The leader of this term, as far as known; 0: none.",
       gauge([](const RaftStore& raft_store) { return raft_store.raft().leader().value; })},
      {"raft_last_index", "The last index in the log.",
       gauge([](const RaftStore& raft_store) { return raft_store.raft().log().last().value; })},
      {"raft_commit_index", "How far it is committed, and applied.",
       gauge([](const RaftStore& raft_store) { return raft_store.raft().commit().value; })},
      {"raft_voters", "How many vote, by the last configuration in the log.",
       gauge([](const RaftStore& raft_store) {
         return raft_store.raft().membership().voters.size();
       })},
      {"raft_log_bytes", "Of the log that is in memory.",
       gauge([](const RaftStore& raft_store) { return raft_store.raft().log().bytes(); })},
  };
}

server::ReplicaProgress progress_of(const Replica& replica) {
  const RaftStore* raft_store = raft_store_of(replica);
  if (raft_store == nullptr) {
    return {};
  }
  const std::uint64_t applied = raft_store->applied().value;
  return {.applied_entries = applied,
          .lag_entries = std::max(raft_store->raft().commit_heard().value, applied) - applied,
          .store_bytes = raft_store->machine().memory_bytes(),
          .store_used_bytes = raft_store->machine().store().used_bytes(),
          .store_items = raft_store->machine().size()};
}

/// A write would succeed: there is a leader, and this replica's state equals the leader's.
bool serving(const Replica& replica) {
  const RaftStore* raft_store = raft_store_of(replica);
  return raft_store != nullptr && raft_store->raft().leader().value != 0 &&
         !raft_store->diverged() && raft_store->identity().may_vote();
}

}  // namespace
}  // namespace kv::raft

kv::server::ReplicaProgram quintet::raft_program() {
  namespace raft = kv::raft;
  const auto options = std::make_shared<raft::RaftReplicaOptions>();
  return {
      .name = "phase5_server",
      .purpose = "A replica of a key-value store, by Raft.",
      .phase = kv::host::Phase::raft,
      .add_flags = [=](kv::host::Flags& flags) { raft::add_flags(flags, *options); },
      .make = [=](const kv::server::ReplicaSettings& each) { return raft::make(each, *options); },
      .roles = {"raft"},
      .gauges = kv::server::with_progress(raft::progress_of, raft::gauges()),
      .serving = raft::serving,
      .members_change = true,
      .quorum = kv::server::Quorum::majority,
      .election_max = [=] { return 2 * options->election_timeout; }};
}
