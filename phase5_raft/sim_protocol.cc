#include "phase5_raft/sim_protocol.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/core/quorum.h"
#include "common/core/random.h"
#include "common/sim/founders.h"
#include "common/sim/older_copies.h"
#include "phase5_raft/effect_rules.h"
#include "phase5_raft/members_seen.h"
#include "phase5_raft/raft_properties.h"
#include "phase5_raft/raft_replica.h"

namespace kv::raft {
namespace {

using std::chrono::milliseconds;

/// Short times and small limits, because a run lasts seconds.
RaftReplicaOptions options_for(std::uint64_t seed, Level note_level) {
  RaftReplicaOptions options;
  options.seed = seed;
  options.note_level = note_level;
  options.heartbeat_every = milliseconds{20};
  options.election_timeout = milliseconds{150};
  options.image_resend_after = milliseconds{100};
  options.image_patience = milliseconds{800};
  options.ask_again_after = milliseconds{40};
  options.request_patience = milliseconds{1500};
  options.append_bytes_max = 8 * 1024;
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

/// A replica with an operator, who changes the members, their disks and the leader while this
/// replica leads.
class OperatedReplica final : public RaftReplica {
 public:
  /// `silent`: by node, whether it is up on a disk that may not speak. Their logs say so.
  OperatedReplica(NodeId self, std::vector<NodeId> founders, const std::vector<bool>& silent,
                  const RaftReplicaOptions& options)
      : RaftReplica(self, std::move(founders), options),
        rules_(options),
        silent_(silent),
        random_(~options.seed),
        fewest_(random_.between(1, 3)) {}

  void start(Instant now, Effects& out) override {
    RaftReplica::start(now, out);
    acts_at_ = now + pause();
  }
  void receive(Instant now, NodeId from, ByteView message, Effects& out) override {
    rules_.before(out);
    RaftReplica::receive(now, from, message, out);
    after_call(now, message, out);
  }
  void tick(Instant now, Effects& out) override {
    rules_.before(out);
    if (now >= acts_at_) {
      acts_at_ = now + pause();
      act(now, out);
    }
    RaftReplica::tick(now, out);
    after_call(now, {}, out);
  }
  Instant wake_at() const override { return std::min(acts_at_, RaftReplica::wake_at()); }
  bool begin_snapshot() override {
    const bool begun = RaftReplica::begin_snapshot();
    if (!begun && raft_node() != nullptr) {
      rules_.after_refused_snapshot(*raft_node());
    }
    return begun;
  }

  const EffectRules& rules() const { return rules_; }

 private:
  Duration pause() { return random_.between(milliseconds{50}, milliseconds{600}); }

  /// A change that is refused now is tried again later.
  void act(Instant now, Effects& out) {
    if (raft_node() == nullptr || !raft_node()->raft().leads()) {
      return;
    }
    const NodeId node{static_cast<std::uint32_t>(random_.between(1, silent_.size()))};
    if (random_.chance(0.2)) {
      return ask(now, {.verb = MemberVerb::transfer, .node = node, .address = {}}, out);
    }
    const Membership& members = raft_node()->raft().membership();
    const bool is_silent = silent_[node.value - 1];
    if (!members.votes(node) && (is_silent || members.has_learner(node))) {
      ask(now, {.verb = MemberVerb::add, .node = node, .address = "anywhere"}, out);
    } else if (is_silent || members.voters.size() > fewest_) {
      ask(now, {.verb = MemberVerb::remove, .node = node, .address = {}}, out);
    }
  }

  void ask(Instant now, const MemberChange& change, Effects& out) {
    change_members(now, {own_ids_begin + ++asked_}, change, out);
  }
  /// Checks the effects, and takes the operator's answers out of them.
  void after_call(Instant now, ByteView received, Effects& out) {
    if (raft_node() != nullptr) {
      rules_.after(now, *raft_node(), received, out);
    }
    std::erase_if(out.answers,
                  [](const Answer& answer) { return answer.request.value >= own_ids_begin; });
  }

  static constexpr std::uint64_t own_ids_begin = std::uint64_t{1} << 63;

  EffectRules rules_;
  const std::vector<bool>& silent_;
  Random random_;
  const std::size_t fewest_;  // members that it leaves
  Instant acts_at_ = never;
  std::uint64_t asked_ = 0;
};

class RaftSimulation final : public sim::Protocol {
 public:
  RaftSimulation(Level note_level, bool operated)
      : note_level_(note_level), operated_(operated), founders_(operated) {}

  std::unique_ptr<Replica> make(NodeId self, std::uint32_t nodes, std::uint64_t seed) override {
    raft_nodes_.erase(self.value);
    silent_.resize(nodes);
    copies_.restart(self);
    RaftReplicaOptions options = options_for(seed, note_level_);
    options.disks.mark_after = operated_ ? servers_mark_after : Duration{};
    std::vector<NodeId> flags = founders_.flags_of(self, nodes, seed);
    if (operated_) {
      return std::make_unique<OperatedReplica>(self, std::move(flags), silent_, options);
    }
    return std::make_unique<RaftReplica>(self, std::move(flags), options);
  }

  std::optional<sim::Violation> check(std::span<const Replica* const> replicas,
                                      NodeId stepped) override {
    const auto* replica = static_cast<const RaftReplica*>(replicas[stepped.value - 1]);
    const RaftNode* raft_node = replica == nullptr ? nullptr : replica->raft_node();
    if (operated_) {
      members_.see(stepped, raft_node);
    }
    if (raft_node == nullptr) {
      silent_[stepped.value - 1] = false;
      properties_.down(stepped);
      return std::nullopt;
    }
    silent_[stepped.value - 1] = !raft_node->identity().speaks();
    if (const char* const rule =
            operated_ ? static_cast<const OperatedReplica*>(replica)->rules().broken() : nullptr) {
      return sim::Violation{.invariant = rule, .detail = "node " + std::to_string(stepped.value)};
    }
    if (auto broken = check_disk(stepped, raft_node->identity())) {
      return broken;
    }
    if (auto broken = operated_ ? copies_.check(stepped, raft_node->identity()) : std::nullopt) {
      return broken;
    }
    const bool fresh = std::exchange(raft_nodes_[stepped.value], raft_node) != raft_node;
    if (auto broken = properties_.after_step(raft_node->raft(), fresh, raft_node->applied(),
                                             raft_node->checksum())) {
      return sim::Violation{.invariant = broken->name, .detail = broken->detail};
    }
    return std::nullopt;
  }

  bool may_lose_disk(NodeId node) override {
    if (!operated_) {
      return true;
    }
    if (!members_.can_spare_disk(node)) {
      return false;
    }
    members_.lose_disk(node);
    founders_.lose_disk(node);
    copies_.lose_disk(node);
    return true;
  }

  void will_be_reached(NodeId node) override { founders_.will_be_reached(node); }

  bool serves_with(std::uint32_t up, std::uint32_t nodes) const override {
    if (operated_) {
      return members_.can_decide();
    }
    const auto silent = static_cast<std::uint32_t>(std::ranges::count(silent_, true));
    return up >= majority(nodes) + silent;
  }

 private:
  /// Thesis 3.8: a server that lost its promises must not return under the same identity. Without
  /// an operator all nodes are founders, which never take part on a second disk.
  std::optional<sim::Violation> check_disk(NodeId node, const DiskIdentity& identity) {
    if (operated_ || !identity.speaks() ||
        silent_.size() == 1) {  // a single node speaks before its disk ID is durable
      return std::nullopt;
    }
    const auto [known, first] = disks_.try_emplace(node.value, identity.disk());
    if (!first && known->second != identity.disk()) {
      return sim::Violation{.invariant = "a_lost_disk_takes_no_part",
                            .detail = "node " + std::to_string(node.value) +
                                      " took part on a disk, and does so on another"};
    }
    return std::nullopt;
  }

  Level note_level_;
  bool operated_;
  std::map<std::uint32_t, const RaftNode*> raft_nodes_;
  sim::Founders founders_;
  sim::OlderCopies copies_;
  MembersSeen members_;
  std::vector<bool> silent_;  // may not take part yet, or never will on its new disk
  std::map<std::uint32_t, std::uint64_t> disks_;  // by node: the disk on which it took part
  RaftProperties properties_;
};

}  // namespace

std::unique_ptr<sim::Protocol> make_simulated_raft(Level note_level, bool operated) {
  return std::make_unique<RaftSimulation>(note_level, operated);
}

}  // namespace kv::raft
