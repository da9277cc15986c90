#include "phase3_2pc/replica/known_coordinators.h"

#include <algorithm>
#include <tuple>

#include "common/core/transformed.h"

namespace kv::two_phase {
namespace {

/// Where the tombstone of `txn` is, or belongs. Most transactions come in order.
auto tombstone_position(auto& tombstones, const TxnId& txn) {
  return tombstones.empty() || tombstones.back().txn < txn
             ? tombstones.end()
             : std::ranges::lower_bound(tombstones, txn, {}, &Vote::txn);
}

}  // namespace

bool KnownCoordinators::on_header(NodeId from, const Header& header) {
  Known& known = known_[from];
  const bool is_back = header.boot > known.boot || header.mark_boot > known.mark_boot;
  known.boot = std::max(known.boot, header.boot);
  if (std::tie(header.mark_boot, header.mark_sequence) >
      std::tie(known.mark_boot, known.mark_sequence)) {
    known.mark_boot = header.mark_boot;
    known.mark_sequence = header.mark_sequence;
    const TxnId mark{from, known.mark_boot, known.mark_sequence};
    known.tombstones.erase(known.tombstones.begin(), tombstone_position(known.tombstones, mark));
  }
  return is_back;
}

void KnownCoordinators::observe(const TxnId& txn) {
  Known& known = known_[txn.coordinator];
  known.boot = std::max(known.boot, txn.boot);
}

void KnownCoordinators::remember_decision(const TxnId& txn, bool committed) {
  std::deque<Vote>& tombstones = known_[txn.coordinator].tombstones;
  const Vote tombstone{txn, committed ? VoteValue::yes : VoteValue::refused};
  const auto position = tombstone_position(tombstones, txn);
  if (position == tombstones.end()) {
    tombstones.push_back(tombstone);
  } else if (position->txn == txn) {
    *position = tombstone;
  } else {
    tombstones.insert(position, tombstone);
  }
}

void KnownCoordinators::forget(const std::vector<NodeId>& left) {
  for (const NodeId node : left) {
    known_.erase(node);
  }
}

std::optional<VoteValue> KnownCoordinators::tombstone_of(const TxnId& txn) const {
  const auto known = known_.find(txn.coordinator);
  if (known == known_.end()) {
    return std::nullopt;
  }
  const std::deque<Vote>& tombstones = known->second.tombstones;
  const auto position = tombstone_position(tombstones, txn);
  return position == tombstones.end() || position->txn != txn ? std::nullopt
                                                              : std::optional{position->value};
}

bool KnownCoordinators::is_before_mark(const TxnId& txn) const {
  const auto known = known_.find(txn.coordinator);
  return known != known_.end() &&
         std::tie(txn.boot, txn.sequence) <
             std::tie(known->second.mark_boot, known->second.mark_sequence);
}

bool KnownCoordinators::is_finished(const TxnId& txn) const {
  return txn.boot < boot_of(txn.coordinator) || is_before_mark(txn);
}

std::uint64_t KnownCoordinators::boot_of(NodeId node) const {
  const auto known = known_.find(node);
  return known == known_.end() ? 0 : known->second.boot;
}

std::size_t KnownCoordinators::tombstones() const {
  return sum_of(known_, [](const auto& entry) { return entry.second.tombstones.size(); });
}

std::vector<KnownCoordinators::Saved> KnownCoordinators::save() const {
  std::vector<Saved> all;
  for (const auto& [node, known] : known_) {
    Saved& saved = all.emplace_back();
    saved = {node.value, known.boot, known.mark_boot, known.mark_sequence, {}};
    saved.tombstones.assign(known.tombstones.begin(), known.tombstones.end());
  }
  return all;
}

void KnownCoordinators::restore(const std::vector<Saved>& all) {
  for (const Saved& saved : all) {
    Known& known = known_[{saved.node}];
    known.boot = saved.boot;
    known.mark_boot = saved.mark_boot;
    known.mark_sequence = saved.mark_sequence;
    known.tombstones.assign(saved.tombstones.begin(), saved.tombstones.end());
  }
}

}  // namespace kv::two_phase
