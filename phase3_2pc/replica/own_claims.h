// The claims of this node's own updates in the participant's LockTable, by their tickets.
//
// They live only in memory. If the coordinator crashes, a claim with a commit record keeps its keys
// until that record is on disk; all others release them at once. Each function that takes `changes`
// reports there which other claims got their keys, or must die. Use it from one thread.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "common/core/ids.h"
#include "common/kv/command.h"
#include "phase3_2pc/locks/lock_table.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/replica/witness.h"

namespace kv::two_phase {

class OwnClaims {
 public:
  OwnClaims(NodeId self, LockTable& locks, OptionalWitness witness)
      : self_(self), locks_(locks), witness_(witness) {}

  LockTable::Verdict take(Ticket ticket, Age age, const Command& command, LockChanges& changes);
  /// Releases the ticket's keys, or its place in the queue. Ignores a ticket without a claim.
  void release(Ticket ticket, LockChanges& changes);

  // Claims that got their keys after they had waited:
  void on_granted(Ticket ticket) { granted_.push_back(ticket); }
  bool has_granted() const { return !granted_.empty(); }
  std::vector<Ticket> take_granted() { return std::exchange(granted_, {}); }

  /// The ticket's changes are applied, and its commit record is on its way to the disk.
  void on_decided(Ticket ticket, const TxnId& txn) { claims_.at(ticket)->txn = txn; }
  void release_undecided(LockChanges& changes);
  void release_decided(LockChanges& changes);
  /// Forgets all claims. The caller clears the LockTable.
  void clear();

 private:
  std::vector<Ticket> tickets(bool are_decided) const;
  void unlock(Claim& claim, LockChanges& changes);

  const NodeId self_;
  LockTable& locks_;
  const OptionalWitness witness_;
  boost::unordered_flat_map<Ticket, std::unique_ptr<Claim>> claims_;
  std::vector<Ticket> granted_;
};

}  // namespace kv::two_phase
