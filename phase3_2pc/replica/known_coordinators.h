// What a participant knows about each other coordinator: its boot, its mark, and recent decisions.
//
// This protects the participant from late and repeated messages. Each decision leaves a tombstone
// until the coordinator's mark has passed it. Transactions before the mark, or of an earlier boot
// of their coordinator, are never promised again. Use it from one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "common/core/ids.h"
#include "phase3_2pc/messages.h"

namespace kv::two_phase {

class KnownCoordinators {
 public:
  /// One coordinator in a snapshot.
  struct Saved {
    std::uint32_t node = 0;
    std::uint64_t boot = 0;
    std::uint64_t mark_boot = 0;
    std::uint64_t mark_sequence = 0;
    std::vector<Vote> tombstones;

    static void fields(auto& self, auto& visit) {
      visit("node", self.node);
      visit("boot", self.boot);
      visit("mark_boot", self.mark_boot);
      visit("mark_sequence", self.mark_sequence);
      visit("tombstones", self.tombstones);
    }
  };

  /// True if the coordinator has restarted, or its mark has moved to a later boot.
  bool on_header(NodeId from, const Header& header);
  /// Learns the coordinator's boot from one of its transactions.
  void observe(const TxnId& txn);
  /// Keeps the decision as a tombstone.
  void remember_decision(const TxnId& txn, bool committed);
  void forget(const std::vector<NodeId>& left);
  void clear() { known_.clear(); }

  /// Returns `yes` for a committed transaction, and `refused` for one that must never be promised.
  std::optional<VoteValue> tombstone_of(const TxnId& txn) const;
  /// Whether the coordinator has all acknowledgements that it needs for this transaction.
  bool is_before_mark(const TxnId& txn) const;
  /// Whether `txn` is before the mark or from an earlier boot. Then nobody waits for a vote.
  bool is_finished(const TxnId& txn) const;
  /// Returns 0 if no boot is known.
  std::uint64_t boot_of(NodeId node) const;
  std::size_t tombstones() const;

  std::vector<Saved> save() const;
  void restore(const std::vector<Saved>& all);

 private:
  struct Known {
    std::uint64_t boot = 0;
    std::uint64_t mark_boot = 0;
    std::uint64_t mark_sequence = 0;
    std::deque<Vote> tombstones;  // by their transactions
  };

  std::map<NodeId, Known> known_;
};

}  // namespace kv::two_phase
