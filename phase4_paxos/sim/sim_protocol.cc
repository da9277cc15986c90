#include "phase4_paxos/sim/sim_protocol.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/core/random.h"
#include "common/sim/machine/older_copies.h"
#include "common/sim/operator/operated_protocol.h"
#include "phase4_paxos/replica/paxos_replica.h"
#include "phase4_paxos/sim/invariants.h"
#include "phase4_paxos/sim/late_roles.h"

namespace kv::paxos {
namespace {

/// In a run with an operator, some processes have limits so small that clients reach them.
PaxosOptions with_drawn_limits(PaxosOptions options) {
  Random random{options.seed};
  for (std::size_t* const limit :
       {&options.pipeline_bytes, &options.slot_bytes, &options.batch_bytes,
        &options.handed_in_bytes_max, &options.frontend_bytes_max}) {
    *limit = random.chance(0.1) ? random.between(1024, 16 * 1024) : *limit;
  }
  options.gather = random.chance(0.5) ? std::chrono::milliseconds{5} : Duration{};
  options.mark_after = servers_mark_after;
  return options;
}

class PaxosSimulation final : public sim::OperatedProtocol {
 public:
  PaxosSimulation(const PaxosOptions& options, bool apart, bool operated)
      : OperatedProtocol(operated), options_(options), apart_(apart) {}

  std::unique_ptr<Replica> make(NodeId self, std::uint32_t nodes, std::uint64_t seed) override {
    const Flags flags = flags_of(self, nodes, seed);
    options_.seed = flags.seed;
    options_.feature_level_max = flags.feature_level_max;
    const PaxosOptions options = has_drawn_limits() ? with_drawn_limits(options_) : options_;
    invariants_.on_restart(self);
    copies_.restart(self);
    silent_.resize(nodes);
    if (apart_) {
      return std::make_unique<LateRoles>(self, flags.nodes, options);
    }
    return std::make_unique<PaxosReplica>(self, flags.nodes, options);
  }

  void write_first_snapshot(const RestoredState& state, const OnChunk& on_chunk) override {
    PaxosReplica::write_first_snapshot(state, on_chunk);
  }

  std::string choices() const override {
    return std::string{options_.acceptor == AcceptorMemory::durable ? "acceptor durable"
                                                                    : "acceptor diskless"} +
           (options_.leadership == Leadership::none ? ", leader none" : ", leader one");
  }

  void scale_down(std::size_t factor) override {
    for (std::size_t* const bytes :
         {&options_.pipeline_bytes, &options_.slot_bytes, &options_.batch_bytes,
          &options_.handed_in_bytes_max, &options_.log_bytes_worth, &options_.learned_bytes_max}) {
      *bytes /= factor;
    }
  }

  void use_default_timeouts() override {
    options_.log_slots_max = PaxosOptions{}.log_slots_max;
    options_.slots_ahead_max = PaxosOptions{}.slots_ahead_max;
    options_.mark_after = servers_mark_after;
  }
  void limit_turn_work(std::uint64_t work) override { options_.turn_work_max = work; }
  const Store* store_of(const Replica& replica) const override {
    const Learner* const learner = dynamic_cast<const PaxosReplica&>(replica).learner();
    return learner != nullptr ? &learner->machine().store() : nullptr;
  }

  void set_log_level(Level level) override {
    options_.log_level = std::min(options_.log_level, level);
  }

  std::optional<sim::Violation> check(std::span<const Replica* const> replicas,
                                      NodeId stepped) override {
    replicas_.assign(replicas.size(), nullptr);
    const auto i = stepped.value - 1;
    replicas_[i] = dynamic_cast<const PaxosReplica*>(replicas[i]);
    if (replicas_[i] != nullptr) {
      silent_[i] = !replicas_[i]->disk().votes();
    }
    if (operated() && replicas_[i] != nullptr) {
      if (auto broken = silent_[i] ? std::nullopt : check_voter(*replicas_[i])) {
        return broken;
      }
      if (auto broken = copies_.check(stepped, replicas_[i]->disk().identity())) {
        return broken;
      }
    }
    if (const auto broken = invariants_.check(replicas_, stepped)) {
      return sim::Violation{std::string{broken->invariant}, broken->detail};
    }
    return std::nullopt;
  }

  bool may_lose_disk(NodeId node) override {
    if (!operated()) {
      return true;
    }
    std::erase_if(durable_, [node](const auto& each) { return each.first.first == node; });
    copies_.lose_disk(node);
    invariants_.forgot(node);
    return true;
  }

  std::vector<DisksOfCluster> voters_in_use(const Replica& replica) const override {
    std::vector<DisksOfCluster> lists;
    for (const Configuration& each :
         dynamic_cast<const PaxosReplica&>(replica).configurations().all()) {
      lists.push_back({.cluster = each.cluster, .version = each.number, .members = {}});
      for (const Voter& voter : each.voters) {
        lists.back().members.push_back({.node = voter.node, .disk = voter.disk, .address = {}});
      }
    }
    return lists;
  }

  /// Without stable storage a cluster may rightly stop: too many nodes crashed.
  bool serves_with(std::uint32_t up, std::uint32_t nodes) const override {
    const auto silent = static_cast<std::uint32_t>(std::ranges::count(silent_, true));
    return options_.acceptor == AcceptorMemory::durable && up >= nodes / 2 + 1 + silent;
  }

 private:
  /// Former members may leave once the voters report their slots as applied. So a voter must still
  /// have these slots after each restart.
  std::optional<sim::Violation> check_voter(const PaxosReplica& replica) {
    Slot& durable = durable_[{replica.self(), replica.disk().incarnation()}];
    if (replica.acceptor() != nullptr) {
      durable = std::max(durable, replica.acceptor()->applied());
    }
    if (replica.learner() != nullptr && replica.learner()->applied() < durable) {
      return sim::Violation{"what_a_voter_reported_as_applied_is_on_its_disk",
                            "node " + std::to_string(replica.self().value) +
                                " has lost slots that it reported as applied"};
    }
    return std::nullopt;
  }

  PaxosOptions options_;
  sim::OlderCopies copies_;
  /// For each acceptor's disk: everything chosen up to this slot is on it.
  std::map<std::pair<NodeId, std::uint64_t>, Slot> durable_;
  Invariants invariants_;
  const bool apart_;
  std::vector<const PaxosReplica*> replicas_;
  std::vector<bool> silent_;  // may not vote yet, or never on its new disk
};

}  // namespace

std::unique_ptr<sim::Protocol> make_simulated_paxos(const PaxosOptions& options, bool apart,
                                                    bool operated) {
  return std::make_unique<PaxosSimulation>(options, apart, operated);
}

}  // namespace kv::paxos
