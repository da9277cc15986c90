#include "phase3_2pc/sim/sim_protocol.h"

#include <algorithm>
#include <map>
#include <set>
#include <unordered_map>

#include "common/core/hash.h"
#include "common/sim/machine/older_copies.h"
#include "common/sim/operator/operated_protocol.h"
#include "common/store/backup/snapshot_chunk.h"
#include "phase3_2pc/replica/two_phase_replica.h"

namespace kv::two_phase {
namespace {

using std::chrono::milliseconds;

constexpr Duration change_timeout = milliseconds{500};

/// In a run with an operator, some processes have limits so small that clients reach them.
TwoPhaseOptions with_drawn_limits(TwoPhaseOptions options) {
  Random random{options.seed};
  options.open_bytes_max = TwoPhaseOptions{}.open_bytes_max >> random.below(16);
  for (std::size_t* const limit : {&options.operations_max, &options.transactions_max,
                                   &options.forwards_max, &options.reads_waiting_max}) {
    *limit = random.chance(0.1) ? random.between(2, 8) : *limit;
  }
  return random.chance(0.8) ? with_eager_sharing(options) : options;
}

/// The value of CommittedState::value_hash() for the key after `part`, a change, is applied.
std::uint64_t hash_after(const Part& part) {
  return part.change == Change::put ? hash_of(part.value) | 1 : 0;
}

class TwoPhaseSimulation final : public sim::OperatedProtocol, public Witness {
 public:
  TwoPhaseSimulation(TwoPhaseOptions options, bool operated)
      : OperatedProtocol(operated), options_(options) {
    options_.witness = this;
    options_.listen = milliseconds{10};  // because a run lasts seconds
    options_.change_timeout = change_timeout;
    options_.open_bytes_max = 64 * 1024;  // because values are short
  }

  std::unique_ptr<Replica> make(NodeId self, std::uint32_t nodes, std::uint64_t seed) override {
    const Flags flags = flags_of(self, nodes, seed);
    options_.seed = flags.seed;
    options_.feature_level_max = flags.feature_level_max;
    restarted_.insert(self);
    copies_.restart(self);
    return std::make_unique<TwoPhaseReplica>(
        self, flags.nodes, has_drawn_limits() ? with_drawn_limits(options_) : options_);
  }

  void write_first_snapshot(const RestoredState& state, const OnChunk& on_chunk) override {
    TwoPhaseReplica::write_first_snapshot(state, on_chunk);
    const auto record_entry = [this](ByteView key, ByteView value, Revision) {
      value_hashes_[Bytes{key}] = hash_of(value) | 1;
    };
    state.read_backup([&record_entry](ByteView chunk) {
      kv::check(read_snapshot_chunk(chunk, record_entry, [](ByteView) { return true; }));
    });
  }

  void use_default_limits() override { options_.open_bytes_max = TwoPhaseOptions{}.open_bytes_max; }
  void limit_turn_work(std::uint64_t work) override { options_.turn_work_max = work; }
  const Store* store_of(const Replica& replica) const override {
    return &static_cast<const TwoPhaseReplica&>(replica).participant().state().store();
  }

  bool serves_with(std::uint32_t up, std::uint32_t nodes) const override { return up == nodes; }

  std::optional<sim::Violation> check(std::span<const Replica* const> replicas,
                                      NodeId stepped) override;

  bool may_lose_disk(NodeId node) override {
    lost_.insert(node);
    copies_.lose_disk(node);
    return true;
  }

  /// The flags of a node that joins are no list.
  std::vector<DisksOfCluster> voters_in_use(const Replica& replica) const override {
    const auto& own = static_cast<const TwoPhaseReplica&>(replica);
    const DisksOfCluster& list = own.changes().now();
    const bool joins = list.cluster == 0 && own.identity().state() == DiskMemberState::waiting;
    return joins ? std::vector<DisksOfCluster>{} : std::vector{list};
  }
  bool needs_majority() const override { return false; }
  bool reads_alone(const Replica& replica) const override {
    return static_cast<const TwoPhaseReplica&>(replica).serves();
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

  TwoPhaseOptions options_;
  sim::OlderCopies copies_;
  std::unordered_map<TxnId, bool> decisions_;
  std::unordered_map<TxnId, Transaction> open_;  // begun and not known to be committed
  std::unordered_map<TxnId, Transaction> aborted_;
  std::map<TxnId, std::set<NodeId>> overruled_;  // committed when these nodes were removed
  std::set<TxnId> denied_;
  std::unordered_map<std::string, std::uint64_t>
      value_hashes_;                                        // by key: of the last committed value
  std::unordered_map<std::string, std::uint64_t> ends_ms_;  // the same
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
                         ", but another node decided the opposite"};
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
                         " is committed, but its client was told that it was not applied"};
  }
}

void TwoPhaseSimulation::committed(const TxnId& txn) {
  const auto begun = open_.find(txn);
  if (begun == open_.end()) {
    return;  // known already
  }
  // At the first feature level, a list of keys erases all expired items without naming them.
  if (const auto& stamped = begun->second.stamped; stamped.erases_expired) {
    for (const auto& [key, ends_ms] : ends_ms_) {
      if (ends_ms != 0 && ends_ms <= stamped.now_ms) {
        value_hashes_[key] = 0;
      }
    }
  }
  for (const Part& part : begun->second.parts) {
    if (part.change != Change::none) {
      value_hashes_[part.key] = hash_after(part);
      ends_ms_[part.key] = ends_ms_of(part.value);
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
    const Process last = replica.identity().may_vote() ? processes.last_of(other) : Process{};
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
  const bool waits = replica != nullptr && replica->identity().state() == DiskMemberState::waiting;
  if (waits) {
    restarted_.insert(stepped);  // so that all keys of its copy are checked
  }
  if (Found found = operated() && replica != nullptr ? check_copies(*replica, stepped) : Found{}) {
    return found;
  }
  if (waits && !operated() && !lost_.contains(stepped)) {
    return sim::Violation{.invariant = "no_disk_is_called_lost",
                          .detail = "node " + std::to_string(stepped.value) +
                                    " acts as if its disk were lost, but it is not"};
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
  // A marked key also changes without a part of its own. The checksums cover those.
  if (is_marked(key) || replica.participant().locks().holder_of(key) != nullptr ||
      replica.participant().locks().holder_of("") != nullptr) {
    return std::nullopt;
  }
  const auto hash = value_hashes_.find(key);
  if (replica.participant().state().value_hash(key) ==
      (hash == value_hashes_.end() ? 0 : hash->second)) {
    return std::nullopt;
  }
  return sim::Violation{.invariant = invariant,
                        .detail = "at node " + std::to_string(node.value) + ", key " + key +
                                  " is unlocked but lacks the last committed value"};
}

TwoPhaseSimulation::Found TwoPhaseSimulation::check_restarted(const TwoPhaseReplica& replica,
                                                              NodeId node) {
  restarted_.erase(node);
  for (const auto& [key, hash] : value_hashes_) {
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
           replica.participant().state().value_hash(part.key) == hash_after(part);
  };
  const auto is_news = [&](const Part& part) {
    const auto last = value_hashes_.find(part.key);
    return part.change != Change::none &&
           hash_after(part) != (last == value_hashes_.end() ? 0 : last->second);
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
                              .detail = "transaction " + text_of(txn) +
                                        " has ended, but a replica still holds its locks"};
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
      return sim::Violation{
          .invariant = "checksums_agree",
          .detail =
              "node " + std::to_string(stepped.value) +
              " and another node applied equally many transactions, but their checksums differ"};
    }
  }
  return std::nullopt;
}

}  // namespace

TwoPhaseOptions with_eager_sharing(TwoPhaseOptions options) {
  options.shared_round_min = 0;
  options.near_round_trip = TimeoutSlack::slow_round_trip;
  options.sharing_pause = options.shared_step_timeout;
  return options;
}

std::unique_ptr<sim::Protocol> make_simulated_two_phase(const TwoPhaseOptions& options,
                                                        bool operated) {
  return std::make_unique<TwoPhaseSimulation>(options, operated);
}

}  // namespace kv::two_phase
