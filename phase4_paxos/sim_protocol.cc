#include "phase4_paxos/sim_protocol.h"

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
#include "phase4_paxos/invariants.h"
#include "phase4_paxos/late_roles.h"
#include "phase4_paxos/paxos_replica.h"

namespace kv::paxos {
namespace {

/// Request IDs for the operator start here, above all clients' IDs.
constexpr std::uint64_t operators_ids = std::uint64_t{1} << 63;

/// A replica with an operator, who changes the members while this replica leads, and replaces lost
/// disks.
template <typename Kind>
class Operated final : public Kind {
 public:
  Operated(NodeId self, std::vector<NodeId> members, std::uint32_t nodes,
           const PaxosOptions& options)
      : Kind(self, std::move(members), options),
        nodes_(nodes),
        random_(~options.seed),
        fewest_(random_.between(1, 3)) {}

  void start(Instant now, Effects& out) override {
    Kind::start(now, out);
    acts_at_ = now + pause();
  }
  void tick(Instant now, Effects& out) override {
    if (now >= acts_at_) {
      acts_at_ = now + pause();
      if (this->plays("leader")) {
        act(now, out);
      }
    }
    Kind::tick(now, out);
    std::erase_if(out.answers,
                  [](const Answer& answer) { return answer.request.value >= operators_ids; });
  }
  Instant wake_at() const override { return std::min(acts_at_, Kind::wake_at()); }

 private:
  Duration pause() {
    return random_.between(std::chrono::milliseconds{50}, std::chrono::milliseconds{600});
  }

  /// If a change is refused, another one is tried later.
  void act(Instant now, Effects& out) {
    const Configuration& last = this->configurations().latest();
    const NodeId node{static_cast<std::uint32_t>(random_.between(1, nodes_))};
    const bool waits = this->join_requests().of(now, node) != nullptr;
    if (!waits && last.voters.size() <= fewest_) {
      return;
    }
    this->change_members(now, {operators_ids + ++asked_},
                         {.verb = waits ? MemberVerb::add : MemberVerb::remove, .node = node}, out);
  }

  const std::uint32_t nodes_;
  Random random_;
  const std::size_t fewest_;  // never removes more members than this leaves
  Instant acts_at_ = never;
  std::uint64_t asked_ = 0;
};

class PaxosSimulation final : public sim::Protocol {
 public:
  PaxosSimulation(const PaxosOptions& options, bool apart, bool operated)
      : options_(options), founders_(operated), apart_(apart), operated_(operated) {}

  std::unique_ptr<Replica> make(NodeId self, std::uint32_t nodes, std::uint64_t seed) override {
    std::vector<NodeId> members = founders_.flags_of(self, nodes, seed);
    options_.seed = seed;
    options_.mark_after = operated_ ? servers_mark_after : Duration{};
    invariants_.on_restart(self);
    copies_.restart(self);
    silent_.resize(nodes);
    seen_.resize(nodes);
    if (operated_ && apart_) {
      return std::make_unique<Operated<LateRoles>>(self, std::move(members), nodes, options_);
    }
    if (operated_) {
      return std::make_unique<Operated<PaxosReplica>>(self, std::move(members), nodes, options_);
    }
    if (apart_) {
      return std::make_unique<LateRoles>(self, std::move(members), options_);
    }
    return std::make_unique<PaxosReplica>(self, std::move(members), options_);
  }

  void note_at_least(Level level) override {
    options_.note_level = std::min(options_.note_level, level);
  }

  std::optional<sim::Violation> check(std::span<const Replica* const> replicas,
                                      NodeId stepped) override {
    replicas_.assign(replicas.size(), nullptr);
    const auto i = stepped.value - 1;
    replicas_[i] = dynamic_cast<const PaxosReplica*>(replicas[i]);
    if (replicas_[i] != nullptr) {
      silent_[i] = !replicas_[i]->disk().votes();
    }
    seen_[i] = {.up = replicas_[i] != nullptr,
                .incarnation = replicas_[i] == nullptr || silent_[i]
                                   ? std::nullopt
                                   : std::optional{replicas_[i]->disk().incarnation()},
                .changes = replicas_[i] != nullptr && replicas_[i]->proposer() != nullptr &&
                           replicas_[i]->proposer()->is_changing()};
    if (replicas_[i] != nullptr) {
      seen_[i].adds = replicas_[i]->member_requests().joining();
    }
    if (auto broken = seen_[i].incarnation ? check_voter(*replicas_[i]) : std::nullopt) {
      return broken;
    }
    if (operated_ && replicas_[i] != nullptr) {
      if (auto broken = copies_.check(stepped, replicas_[i]->disk().identity())) {
        return broken;
      }
    }
    const Learner* learner = seen_[i].incarnation ? replicas_[i]->learner() : nullptr;
    if (learner != nullptr && learner->applied() >= seen_applied_) {
      seen_applied_ = learner->applied();
      seen_members_ = learner->configurations();
    }
    if (const auto broken = invariants_.check(replicas_, stepped)) {
      return sim::Violation{std::string{broken->invariant}, broken->detail};
    }
    return std::nullopt;
  }

  /// Whether a majority of the current voters would remain, on disks with everything that others
  /// decided.
  bool may_lose_disk(NodeId node) override {
    if (!operated_) {
      return true;
    }
    if (!settled_ || !seen_members_.known() || seen_members_.all().size() > 1 ||
        seen_members_.latest().cluster == 0 || std::ranges::any_of(seen_, &Seen::changes)) {
      return false;  // a change is running, or the members have not met yet
    }
    const Configuration& last = seen_members_.latest();
    const auto holds_all = [&](const Voter& voter) {
      const auto durable = durable_.find({voter.node, voter.incarnation});
      return voter.node != node && voter.disk != 0 && durable != durable_.end() &&
             durable->second + 1 >= last.from;
    };
    const auto left = static_cast<std::size_t>(std::ranges::count_if(last.voters, holds_all));
    if (left < majority(last.voters.size())) {
      return false;
    }
    std::erase_if(durable_, [node](const auto& each) { return each.first.first == node; });
    founders_.lose_disk(node);
    copies_.lose_disk(node);
    invariants_.forgot(node);
    return true;
  }

  void will_be_reached(NodeId node) override { founders_.will_be_reached(node); }

  /// Without stable storage a cluster may rightly stop: too many nodes crashed.
  bool serves_with(std::uint32_t up, std::uint32_t nodes) const override {
    if (operated_) {
      return members_serve() && (up == nodes || settled_);
    }
    const auto silent = static_cast<std::uint32_t>(std::ranges::count(silent_, true));
    return options_.acceptor == AcceptorMemory::durable && up >= nodes / 2 + 1 + silent;
  }

 private:
  struct Seen {
    bool up = false;
    std::optional<std::uint64_t> incarnation;  // nothing: it may not speak
    bool changes = false;                      // it changes the members
    std::vector<Member> adds;                  // the nodes that it is adding
  };

  /// Former members may leave once the voters report their slots as applied. So a voter must still
  /// have these slots after each restart.
  std::optional<sim::Violation> check_voter(const PaxosReplica& replica) {
    Slot& durable = durable_[{replica.self(), replica.disk().incarnation()}];
    if (replica.acceptor() != nullptr) {
      durable = std::max(durable, replica.acceptor()->applied());
    }
    if (operated_ && replica.learner() != nullptr && replica.learner()->applied() < durable) {
      return sim::Violation{"what_a_voter_reported_as_applied_is_on_its_disk",
                            "node " + std::to_string(replica.self().value)};
    }
    const Proposer* const proposer = replica.proposer();
    if (proposer != nullptr && proposer->leading() && proposer->ballot() >= last_ballot_) {
      last_ballot_ = proposer->ballot();
      settled_ = proposer->may_reconfigure();
    }
    return std::nullopt;
  }

  /// Whether a majority is up, both of all voters of slots that are not applied and of recent
  /// voters, since some replicas may not know about the change. A node that died while it was being
  /// added may still become a voter.
  bool members_serve() const {
    const auto is_down = [this](const Member& each) { return !seen_[each.node.value - 1].up; };
    const bool adds_dead = std::ranges::any_of(
        seen_, [&](const Seen& each) { return std::ranges::any_of(each.adds, is_down); });
    const auto serves = [&](const Configuration& each) {
      const auto speak = std::ranges::count_if(each.voters, [&](const Voter& voter) {
        const Seen& seen = seen_[voter.node.value - 1];
        return seen.up && seen.incarnation == voter.incarnation;
      });
      return static_cast<std::size_t>(speak) >= majority(each.voters.size() + (adds_dead ? 1 : 0));
    };
    return seen_members_.known() && std::ranges::all_of(seen_members_.all(), serves);
  }

  PaxosOptions options_;
  sim::Founders founders_;
  sim::OlderCopies copies_;
  /// For each acceptor's disk: everything chosen up to this slot is on it.
  std::map<std::pair<NodeId, std::uint64_t>, Slot> durable_;
  std::vector<Seen> seen_;
  Ballot last_ballot_;
  bool settled_ = false;  // its leader needed no former or future member
  Slot seen_applied_;
  Configurations seen_members_;
  Invariants invariants_;
  const bool apart_;
  const bool operated_;
  std::vector<const PaxosReplica*> replicas_;
  std::vector<bool> silent_;  // may not speak yet, or never on its new disk
};

}  // namespace

std::unique_ptr<sim::Protocol> make_simulated_paxos(const PaxosOptions& options, bool apart,
                                                    bool operated) {
  return std::make_unique<PaxosSimulation>(options, apart, operated);
}

}  // namespace kv::paxos
