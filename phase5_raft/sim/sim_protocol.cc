#include "phase5_raft/sim/sim_protocol.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/core/quorum.h"
#include "common/core/random.h"
#include "common/sim/machine/older_copies.h"
#include "common/sim/operator/operated_protocol.h"
#include "phase5_raft/replica/raft_replica.h"
#include "phase5_raft/sim/effect_rules.h"
#include "phase5_raft/sim/raft_properties.h"

namespace kv::raft {
namespace {

using std::chrono::milliseconds;

/// Short times and small limits, because a run lasts seconds.
RaftReplicaOptions short_options() {
  RaftReplicaOptions options;
  options.heartbeat_every = milliseconds{20};
  options.election_timeout = milliseconds{150};
  options.snapshot_resend_after = milliseconds{100};
  options.snapshot_transfer_timeout = milliseconds{800};
  options.ask_again_after = milliseconds{40};
  options.request_timeout = milliseconds{1500};
  options.in_flight_bytes_max = 32 * 1024;
  options.in_flight_max = 8;
  options.log_bytes_kept = 8 * 1024;
  options.sample_every = 16;
  options.forwarder_boots_max = 8;
  options.disks = {.listen = milliseconds{60},
                   .ask_every = milliseconds{40},
                   .silent_at_start = milliseconds{150}};
  return options;
}

/// In a run with an operator, some processes have limits so small that clients reach them.
RaftReplicaOptions with_drawn_limits(RaftReplicaOptions options) {
  Random random{options.seed};
  for (std::size_t* const limit : {&options.commit_lag_bytes_max, &options.forward_bytes_max,
                                   &options.forwarded_bytes_max, &options.early_bytes_max}) {
    *limit = random.chance(0.1) ? random.between(1024, 16 * 1024) : *limit;
  }
  options.requests_max = random.chance(0.1) ? random.between(2, 8) : options.requests_max;
  options.gather = random.chance(0.5) ? milliseconds{5} : Duration{};
  options.disks.mark_after = servers_mark_after;
  return options;
}

DisksOfCluster list_of(const Membership& membership, const std::vector<NodeId>& voters,
                       Index index) {
  DisksOfCluster list{.cluster = membership.cluster, .version = index.value, .members = {}};
  for (const NodeId node : voters) {
    list.members.push_back({.node = node, .disk = membership.disk_of(node), .address = {}});
  }
  return list;
}

/// A replica whose effects are checked after each call.
class RuledReplica final : public RaftReplica {
 public:
  RuledReplica(NodeId self, std::vector<NodeId> founders, const RaftReplicaOptions& options)
      : RaftReplica(self, std::move(founders), options), rules_(options) {}

  void receive(Instant now, NodeId from, ByteView message, Effects& out) override {
    rules_.before(out);
    RaftReplica::receive(now, from, message, out);
    after_call(now, message, out);
  }
  void tick(Instant now, Effects& out) override {
    rules_.before(out);
    RaftReplica::tick(now, out);
    after_call(now, {}, out);
  }
  void change_members(Instant now, RequestId id, const MemberChange& change,
                      Effects& out) override {
    rules_.before(out);
    RaftReplica::change_members(now, id, change, out);
    after_call(now, {}, out);
  }
  bool begin_snapshot() override {
    const bool begun = RaftReplica::begin_snapshot();
    if (!begun && raft_store() != nullptr) {
      rules_.after_refused_snapshot(*raft_store());
    }
    return begun;
  }

  const EffectRules& rules() const { return rules_; }

 private:
  void after_call(Instant now, ByteView received, const Effects& out) {
    if (raft_store() != nullptr) {
      rules_.after(now, *raft_store(), received, out);
    }
  }

  EffectRules rules_;
};

class RaftSimulation final : public sim::OperatedProtocol {
 public:
  RaftSimulation(Level log_level, bool operated, std::size_t append_bytes_max)
      : OperatedProtocol(operated), log_level_(log_level), append_bytes_max_(append_bytes_max) {}

  std::unique_ptr<Replica> make(NodeId self, std::uint32_t nodes, std::uint64_t seed) override {
    raft_stores_.erase(self.value);
    silent_.resize(nodes);
    copies_.restart(self);
    const Flags flags = flags_of(self, nodes, seed);
    RaftReplicaOptions options = options_;
    options.seed = flags.seed;
    options.log_level = log_level_;
    options.append_bytes_max = append_bytes_max_;
    options.forward_bytes_max /= scale_;
    options.forwarded_bytes_max /= scale_;
    options.early_bytes_max /= scale_;
    options.feature_level_max = flags.feature_level_max;
    if (operated()) {
      return std::make_unique<RuledReplica>(
          self, flags.nodes, has_drawn_limits() ? with_drawn_limits(options) : options);
    }
    return std::make_unique<RaftReplica>(self, flags.nodes, options);
  }

  void scale_down(std::size_t factor) override { scale_ = factor; }
  void use_default_timeouts() override {
    options_ = RaftReplicaOptions();
    options_.disks.mark_after = servers_mark_after;
  }
  void use_default_limits() override { append_bytes_max_ = RaftOptions{}.append_bytes_max; }
  void limit_turn_work(std::uint64_t work) override { options_.turn_work_max = work; }
  const Store* store_of(const Replica& replica) const override {
    const RaftStore* const raft_store = static_cast<const RaftReplica&>(replica).raft_store();
    return raft_store != nullptr ? &raft_store->machine().store() : nullptr;
  }

  void write_first_snapshot(const RestoredState& state, const OnChunk& on_chunk) override {
    RaftStore::write_first_snapshot(state, on_chunk);
  }

  std::optional<sim::Violation> check(std::span<const Replica* const> replicas,
                                      NodeId stepped) override {
    const auto* replica = static_cast<const RaftReplica*>(replicas[stepped.value - 1]);
    const RaftStore* raft_store = replica == nullptr ? nullptr : replica->raft_store();
    if (raft_store == nullptr) {
      silent_[stepped.value - 1] = false;
      properties_.down(stepped);
      return std::nullopt;
    }
    silent_[stepped.value - 1] = !raft_store->identity().may_vote();
    if (const char* const rule =
            operated() ? static_cast<const RuledReplica*>(replica)->rules().broken() : nullptr) {
      return sim::Violation{.invariant = rule,
                            .detail = "node " + std::to_string(stepped.value) + " broke this rule"};
    }
    if (auto broken = check_disk(stepped, raft_store->identity())) {
      return broken;
    }
    if (auto broken = operated() ? copies_.check(stepped, raft_store->identity()) : std::nullopt) {
      return broken;
    }
    const bool fresh = std::exchange(raft_stores_[stepped.value], raft_store) != raft_store;
    if (auto broken = properties_.after_step(raft_store->raft(), fresh, raft_store->applied(),
                                             raft_store->checksum())) {
      return sim::Violation{.invariant = broken->name, .detail = broken->detail};
    }
    return std::nullopt;
  }

  bool may_lose_disk(NodeId node) override {
    copies_.lose_disk(node);
    return true;
  }

  std::vector<DisksOfCluster> voters_in_use(const Replica& replica) const override {
    const RaftStore* const raft_store = static_cast<const RaftReplica&>(replica).raft_store();
    std::vector<DisksOfCluster> lists;
    if (raft_store == nullptr) {
      return lists;
    }
    const Raft& raft = raft_store->raft();
    const auto add = [&lists](Index index, const Membership& membership) {
      for (const std::vector<NodeId>* voters : {&membership.outgoing, &membership.voters}) {
        if (!voters->empty()) {
          lists.push_back(list_of(membership, *voters, index));
        }
      }
    };
    add(raft.configuration_mark().committed, raft.committed_membership().second);
    add(raft.configuration_mark().last, raft.membership());
    return lists;
  }

  bool serves_with(std::uint32_t up, std::uint32_t nodes) const override {
    const auto silent = static_cast<std::uint32_t>(std::ranges::count(silent_, true));
    return up >= majority(nodes) + silent;
  }

 private:
  /// Thesis 3.8: a server that lost its promises must not return under the same identity. Without
  /// an operator all nodes are founders, which never take part on a second disk.
  std::optional<sim::Violation> check_disk(NodeId node, const DiskIdentity& identity) {
    if (operated() || !identity.may_vote() ||
        silent_.size() == 1) {  // a single node speaks before its disk ID is durable
      return std::nullopt;
    }
    const auto [known, first] = disks_.try_emplace(node.value, identity.disk());
    if (!first && known->second != identity.disk()) {
      return sim::Violation{
          .invariant = "a_lost_disk_takes_no_part",
          .detail = "node " + std::to_string(node.value) +
                    " was a voter with one disk, and is now a voter with a different disk"};
    }
    return std::nullopt;
  }

  RaftReplicaOptions options_ = short_options();
  Level log_level_;
  std::size_t append_bytes_max_;
  std::size_t scale_ = 1;
  std::map<std::uint32_t, const RaftStore*> raft_stores_;
  sim::OlderCopies copies_;
  std::vector<bool> silent_;  // may not take part yet, or never will on its new disk
  std::map<std::uint32_t, std::uint64_t> disks_;  // by node: the disk on which it took part
  RaftProperties properties_;
};

}  // namespace

std::unique_ptr<sim::Protocol> make_simulated_raft(Level log_level, bool operated,
                                                   std::size_t append_bytes_max) {
  return std::make_unique<RaftSimulation>(log_level, operated, append_bytes_max);
}

}  // namespace kv::raft
