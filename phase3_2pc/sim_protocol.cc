#include "phase3_2pc/sim_protocol.h"

#include <algorithm>
#include <map>
#include <set>
#include <unordered_map>

#include "common/core/hash.h"
#include "common/sim/older_copies.h"
#include "phase3_2pc/two_phase_replica.h"

namespace kv::two_phase {
namespace {

using std::chrono::milliseconds;

constexpr Duration change_patience = milliseconds{500};

/// What an operator knows about the nodes.
struct Sight {
  std::set<NodeId> up;           // running processes
  std::set<NodeId> waits;        // nodes that wait to join
  bool clocks_are_good = false;  // in the whole run they are as exact as a lease needs
};

bool breaks_leases(const sim::Fault& fault) {
  return fault.kind == sim::FaultKind::clock &&
         (fault.jump > Duration{} || fault.rate < sim::percent(95) ||
          fault.rate > sim::percent(105));
}

/// A replica with an operator who changes the members.
class OperatedReplica final : public TwoPhaseReplica {
 public:
  OperatedReplica(NodeId self, const std::vector<NodeId>& founders, std::uint32_t nodes,
                  const TwoPhaseOptions& options, Sight& sight)
      : TwoPhaseReplica(self, founders, options),
        nodes_(nodes),
        sight_(sight),
        random_(~options.seed) {}

  void start(Instant now, Effects& out) override {
    TwoPhaseReplica::start(now, out);
    acts_at_ = now + pause();
  }
  void tick(Instant now, Effects& out) override {
    if (now >= acts_at_) {
      acts_at_ = now + pause();
      act(now, out);
    }
    TwoPhaseReplica::tick(now, out);
    std::erase_if(out.answers,
                  [](const Answer& answer) { return answer.request.value >= own_ids; });
  }
  Instant wake_at() const override { return std::min(acts_at_, TwoPhaseReplica::wake_at()); }

 private:
  Duration pause() { return random_.between(milliseconds{100}, milliseconds{1500}); }

  /// Missing members, which prevent all updates.
  std::vector<NodeId> gone() const {
    std::vector<NodeId> gone;
    for (const DiskOfMember& member : changes().now().members) {
      const bool is_silent = peer_health().silent().contains(member.node);
      if (is_dead(member.node) || (is_silent && sight_.clocks_are_good)) {
        gone.push_back(member.node);
      }
    }
    return gone;
  }
  bool is_dead(NodeId node) const {
    return sight_.waits.contains(node) || !sight_.up.contains(node);
  }

  /// A refused change is tried again later. If several members are missing, none can be replaced:
  /// first all are removed.
  void act(Instant now, Effects& out) {
    const std::vector<NodeId> gone = this->gone();
    if (gone.size() > 1) {  // the next request must not be refused because this one still waits
      acts_at_ = now + change_patience + pause() / 4;
    } else if (gone.empty()) {  // each change holds all writes, so needless ones become rarer
      acts_at_ += milliseconds{300} * std::min(needless_++, 8);
    }
    const NodeId node = gone.empty()
                            ? NodeId{static_cast<std::uint32_t>(random_.between(1, nodes_))}
                            : gone[turn_++ % gone.size()];
    const bool listed = changes().now().find(node) != nullptr;
    const bool is_up = sight_.up.contains(node);
    const bool is_silent = peer_health().silent().contains(node);
    const bool may_go = is_silent ? !is_up || sight_.clocks_are_good : is_up;
    if (gone.size() < 2 && (sight_.waits.contains(node) || (!listed && is_up))) {
      ask(now, MemberVerb::add, node, out);
    } else if (listed && (gone.size() > 1 || (may_go && (is_silent || random_.chance(0.4))))) {
      ask(now, MemberVerb::remove, node, out);
    }
  }
  /// As `quintet ctl` without --force.
  void ask(Instant now, MemberVerb verb, NodeId node, Effects& out) {
    std::vector<NodeId> dead = gone();
    std::erase_if(dead, [this](NodeId each) { return !is_dead(each); });
    change_members(now, {own_ids + ++asked_}, {.verb = verb, .node = node, .dead = dead}, out);
  }

  static constexpr std::uint64_t own_ids = std::uint64_t{1} << 63;

  const std::uint32_t nodes_;
  Sight& sight_;
  Random random_;
  Instant acts_at_ = never;
  std::size_t turn_ = 0;  // missing members take turns, so that none is forgotten
  int needless_ = 0;
  std::uint64_t asked_ = 0;
};

/// The value of CommittedState::print_of() for the key after `part`, a change, is applied.
std::uint64_t print_after(const Part& part) {
  return part.change == Change::put ? hash_of(part.value) | 1 : 0;
}

class TwoPhaseSimulation final : public sim::Protocol, public Witness {
 public:
  TwoPhaseSimulation(TwoPhaseOptions options, bool operated)
      : options_(options), operated_(operated) {
    options_.witness = this;
    options_.listen = milliseconds{10};  // because a run lasts seconds
    options_.change_patience = change_patience;
    options_.open_bytes_max = 64 * 1024;  // because values are short
  }

  void see_scenario(const sim::Scenario& scenario) override {
    sight_.clocks_are_good = std::ranges::none_of(scenario.faults, breaks_leases);
  }

  std::unique_ptr<Replica> make(NodeId self, std::uint32_t nodes, std::uint64_t seed) override {
    std::vector<NodeId> members;
    const std::uint32_t founders = operated_ ? std::min(nodes, nodes / 2 + 1) : nodes;
    for (std::uint32_t i = 1; i <= founders; ++i) {
      members.push_back({i});
    }
    options_.seed = seed;
    if (operated_) {  // from one update at a time to the servers' limit
      options_.open_bytes_max = TwoPhaseOptions{}.open_bytes_max >> Random{seed}.below(16);
    }
    restarted_.insert(self);
    copies_.restart(self);
    if (operated_ && nodes > 1) {
      return std::make_unique<OperatedReplica>(self, members, nodes, options_, sight_);
    }
    return std::make_unique<TwoPhaseReplica>(self, members, options_);
  }

  /// An operator replaces missing nodes, except the last two.
  bool serves_with(std::uint32_t up, std::uint32_t nodes) const override { return up == nodes; }

  std::optional<sim::Violation> check(std::span<const Replica* const> replicas,
                                      NodeId stepped) override;

  /// The founders have met, and another disk has everything that was ever committed. An older copy
  /// from a time when the node was the only member does not count: nothing on it says that there
  /// are others.
  bool may_lose_disk(NodeId node) override {
    std::uint64_t newest = 0;
    for (const auto& [each, list] : lists_) {
      newest = std::max(newest, list);
    }
    const auto holds_all = [&](const auto& each) {
      return each.first != node && each.second == newest;
    };
    const bool may = !operated_ || (newest != 0 && !alone_.contains(node) &&
                                    std::ranges::any_of(lists_, holds_all));
    if (may) {
      lost_.insert(node);
      copies_.lose_disk(node);
      lists_.erase(node);
    }
    return may;
  }

  void decided(NodeId at, const TxnId& txn, bool commit) override;
  void begun(const Transaction& transaction) override {
    open_.emplace(transaction.id, transaction);
  }
  void committed(const TxnId& txn) override;
  void inherited(const TxnId& txn, const std::vector<NodeId>& left) override;
  void denied(const TxnId& txn) override;
  void ended(const TxnId& txn) override { ended_.push_back(txn); }
  void touched(NodeId at, std::string_view key) override {
    touched_.insert({at, std::string{key}});
  }

 private:
  using Found = std::optional<sim::Violation>;

  void check_denial(const TxnId& txn);
  Found check_key(const TwoPhaseReplica& replica, NodeId node, const std::string& key,
                  const char* invariant) const;
  Found check_copies(const TwoPhaseReplica& replica, NodeId node);
  Found check_restarted(const TwoPhaseReplica& replica, NodeId node);
  void learn_from_snapshot(const TwoPhaseReplica& replica, NodeId node);
  Found check_touched(const TwoPhaseReplica& replica, NodeId node);
  Found check_ended(std::span<const Replica* const> replicas);
  Found check_checksums(std::span<const Replica* const> replicas, NodeId stepped);

  void see(NodeId node, bool is_up, bool waits) {
    const auto put = [node](std::set<NodeId>& nodes, bool in) {
      in ? void(nodes.insert(node)) : void(nodes.erase(node));
    };
    put(sight_.up, is_up);
    put(sight_.waits, waits);
  }

  TwoPhaseOptions options_;
  const bool operated_;
  Sight sight_;
  sim::OlderCopies copies_;
  std::map<NodeId, std::uint64_t> lists_;  // of members whose disks have everything
  std::set<NodeId> alone_;                 // the only member when their process started, or later
  std::unordered_map<TxnId, bool> decisions_;
  std::unordered_map<TxnId, Transaction> open_;  // begun and not known to be committed
  std::unordered_map<TxnId, Transaction> aborted_;
  std::map<TxnId, std::set<NodeId>> overruled_;  // committed when these nodes were removed
  std::set<TxnId> denied_;
  std::unordered_map<std::string, std::uint64_t>
      prints_;  // for each key: the hash of its last committed value
  std::set<std::pair<NodeId, std::string>> touched_;
  std::set<NodeId> restarted_;
  std::set<NodeId> lost_;                  // nodes that lost a disk
  std::map<NodeId, std::uint64_t> boots_;  // the last seen boot of each coordinator
  std::vector<TxnId> ended_;
  Found broken_;
};

void TwoPhaseSimulation::decided(NodeId at, const TxnId& txn, bool commit) {
  const auto overruled = overruled_.find(txn);
  if (!commit && overruled != overruled_.end() && overruled->second.contains(at)) {
    return;  // a removed node gives it up, or reads its records
  }
  if (!commit && open_.contains(txn)) {
    aborted_.insert(open_.extract(txn));
  }
  const auto [known, fresh] = decisions_.try_emplace(txn, commit);
  if (!fresh && known->second != commit && !broken_) {
    broken_ = {.invariant = "atomicity",
               .detail = "node " + std::to_string(at.value) + " decides transaction " +
                         text_of(txn) + " to " + (commit ? "commit" : "abort") +
                         ", another decided otherwise"};
  }
}

/// The remaining members commit what all of them promised, even if removed nodes abort it. No
/// client may know of that abort: see Denials.
void TwoPhaseSimulation::inherited(const TxnId& txn, const std::vector<NodeId>& left) {
  if (aborted_.contains(txn)) {
    decisions_.erase(txn);
    open_.insert(aborted_.extract(txn));
  }
  overruled_[txn].insert(left.begin(), left.end());
  committed(txn);
  check_denial(txn);
}

void TwoPhaseSimulation::denied(const TxnId& txn) {
  denied_.insert(txn);
  check_denial(txn);
}

void TwoPhaseSimulation::check_denial(const TxnId& txn) {
  if (denied_.contains(txn) && overruled_.contains(txn) && !broken_) {
    broken_ = {.invariant = "atomicity",
               .detail = "transaction " + text_of(txn) +
                         " is committed, and its client is told that it is not done"};
  }
}

void TwoPhaseSimulation::committed(const TxnId& txn) {
  const auto begun = open_.find(txn);
  if (begun == open_.end()) {
    return;  // known already
  }
  for (const Part& part : begun->second.parts) {
    if (part.change != Change::none) {
      prints_[part.key] = print_after(part);
    }
  }
  open_.erase(begun);
}

TwoPhaseSimulation::Found TwoPhaseSimulation::check_copies(const TwoPhaseReplica& replica,
                                                           NodeId node) {
  const KnownProcesses& processes = replica.processes();
  // The upper half of a process's number differs for each disk of a node. A newcomer takes over
  // what its copy knows.
  const auto start_of = [&](NodeId other) {
    const Process last = replica.identity().speaks() ? processes.last_of(other) : Process{};
    return DiskStart{.disk = last.id == 0 ? 0 : (last.number >> 32) + 1, .id = last.id};
  };
  return copies_.check(node, {.disk = replica.identity().disk(), .id = processes.own().id},
                       start_of);
}

std::optional<sim::Violation> TwoPhaseSimulation::check(std::span<const Replica* const> replicas,
                                                        NodeId stepped) {
  if (broken_) {
    return broken_;
  }
  if (Found found = check_ended(replicas)) {
    return found;
  }
  const auto* replica = static_cast<const TwoPhaseReplica*>(replicas[stepped.value - 1]);
  const bool waits = replica != nullptr && replica->identity().standing() == DiskStanding::waiting;
  see(stepped, replica != nullptr, waits);
  if (waits) {
    restarted_.insert(stepped);  // so that all keys of its copy are checked
  }
  if (waits || (replica != nullptr && replica->changes().holds_still())) {
    lists_.erase(stepped);  // another list may be valid already
  } else if (replica != nullptr && replica->takes_part()) {
    lists_[stepped] = replica->changes().now().version;
  }
  if (replica == nullptr) {
    alone_.erase(stepped);
  } else if (replica->changes().now().members.size() == 1) {
    alone_.insert(stepped);
  }
  if (Found found = operated_ && replica != nullptr ? check_copies(*replica, stepped) : Found{}) {
    return found;
  }
  if (waits && !operated_ && !lost_.contains(stepped)) {
    return sim::Violation{.invariant = "no_disk_is_called_lost",
                          .detail = "node " + std::to_string(stepped.value)};
  }
  if (replica == nullptr || !replica->participant_runs() || !replica->reads()) {
    return std::nullopt;
  }
  const std::uint64_t boot = replica->coordinator().boot();
  if (replica->coordinator_runs() && std::exchange(boots_[stepped], boot) != boot &&
      options_.presumed == Presumed::commit) {
    learn_from_snapshot(*replica, stepped);
  }
  Found found = restarted_.contains(stepped) ? check_restarted(*replica, stepped)
                                             : check_touched(*replica, stepped);
  return found ? found : check_checksums(replicas, stepped);
}

TwoPhaseSimulation::Found TwoPhaseSimulation::check_key(const TwoPhaseReplica& replica, NodeId node,
                                                        const std::string& key,
                                                        const char* invariant) const {
  if (replica.participant().locks().holder_of(key) != nullptr) {
    return std::nullopt;
  }
  const auto print = prints_.find(key);
  if (replica.participant().state().print_of(key) == (print == prints_.end() ? 0 : print->second)) {
    return std::nullopt;
  }
  return sim::Violation{.invariant = invariant,
                        .detail = "at node " + std::to_string(node.value) + " nothing holds key " +
                                  key + ", which is not the last committed value"};
}

TwoPhaseSimulation::Found TwoPhaseSimulation::check_restarted(const TwoPhaseReplica& replica,
                                                              NodeId node) {
  restarted_.erase(node);
  for (const auto& [key, print] : prints_) {
    if (Found found = check_key(replica, node, key, "durability")) {
      return found;
    }
  }
  return std::nullopt;
}

/// With presumed commit, a snapshot has the changes of a commit but does not name the transaction.
/// If the snapshot replaces the commit's record, and the coordinator crashes before it learns that
/// the record is on disk, only the stored values prove the commit.
void TwoPhaseSimulation::learn_from_snapshot(const TwoPhaseReplica& replica, NodeId node) {
  const auto stands = [&](const Part& part) {
    return part.change == Change::none ||
           replica.participant().state().print_of(part.key) == print_after(part);
  };
  const auto is_news = [&](const Part& part) {
    const auto last = prints_.find(part.key);
    return part.change != Change::none &&
           print_after(part) != (last == prints_.end() ? 0 : last->second);
  };
  std::vector<TxnId> learned;
  for (const auto& [txn, transaction] : open_) {
    const std::vector<Part>& parts = transaction.parts;
    if (txn.coordinator == node && std::ranges::all_of(parts, stands) &&
        std::ranges::any_of(parts, is_news)) {
      learned.push_back(txn);
    }
  }
  for (const TxnId& txn : learned) {
    committed(txn);
    decided(node, txn, true);
  }
}

TwoPhaseSimulation::Found TwoPhaseSimulation::check_touched(const TwoPhaseReplica& replica,
                                                            NodeId node) {
  const auto begin = touched_.lower_bound({node, {}});
  const auto end = touched_.lower_bound({NodeId{node.value + 1}, {}});
  for (auto each = begin; each != end; ++each) {
    if (Found found = check_key(replica, node, each->second, "key_history_agrees")) {
      return found;
    }
  }
  touched_.erase(begin, end);
  return std::nullopt;
}

TwoPhaseSimulation::Found TwoPhaseSimulation::check_ended(
    std::span<const Replica* const> replicas) {
  for (const TxnId& txn : ended_) {
    for (const Replica* each : replicas) {
      const auto* replica = static_cast<const TwoPhaseReplica*>(each);
      if (replica != nullptr && replica->participant().holds(txn)) {
        return sim::Violation{.invariant = "no_lock_outlives_its_transaction",
                              .detail = "transaction " + text_of(txn) + " is over"};
      }
    }
  }
  ended_.clear();
  return std::nullopt;
}

TwoPhaseSimulation::Found TwoPhaseSimulation::check_checksums(
    std::span<const Replica* const> replicas, NodeId stepped) {
  const auto& mine = *static_cast<const TwoPhaseReplica*>(replicas[stepped.value - 1]);
  if (mine.participant().locks().locked() > 0) {
    return std::nullopt;
  }
  for (const Replica* each : replicas) {
    const auto* other = static_cast<const TwoPhaseReplica*>(each);
    if (other == nullptr || !other->participant_runs() ||
        other->participant().locks().locked() > 0 ||
        other->participant().state().applied() != mine.participant().state().applied()) {
      continue;
    }
    if (other->participant().state().checksum() != mine.participant().state().checksum()) {
      return sim::Violation{.invariant = "checksums_agree",
                            .detail = "node " + std::to_string(stepped.value) +
                                      " and another applied as many and hold something else"};
    }
  }
  return std::nullopt;
}

}  // namespace

std::unique_ptr<sim::Protocol> make_simulated_two_phase(const TwoPhaseOptions& options,
                                                        bool operated) {
  return std::make_unique<TwoPhaseSimulation>(options, operated);
}

}  // namespace kv::two_phase
