// Locks keys for transactions by wait-die: no deadlocks and no starvation.
//
// A claim gets all its keys at once, and holds none while it waits here. Two kinds of claims wait:
// - A claim of another coordinator (`foreign`) may hold keys at other replicas. So it may wait only
//   for younger claims. If it would wait for an older one, it dies, and its coordinator retries
//   with the same age. So all waiting goes from older to younger, and there is no cycle.
// - A claim of this node's coordinator that has not begun holds nothing anywhere, so it may wait
//   for any claim. A younger one that wants one of its keys can't overtake it.
//
// Own claims share a byte budget, and get keys only while it has space for what they write. So a
// claim with keys can always begin, and other nodes never wait for a claim that waits itself.
// Foreign claims pass a claim that waits for budget. Freed budget goes to the oldest claim, so a
// busy key can't keep it all.
//
// A freed key first goes to its youngest foreign waiter, since then no other waiter must die, and
// then to the oldest own one. New claims younger than the holder die. So each holder in such a
// sequence is older than the one before, the sequence ends, and the oldest gets its turn.
//
// A wide claim has the empty key, and conflicts with every other claim. While a foreign one waits,
// younger own claims don't overtake it, or some key would always be busy.
//
// One exception: of two foreign claims of the same coordinator, the later may wait for the earlier.
// The coordinator locks the key too, so it has decided the earlier transaction before it began the
// later one. The decision is only late.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <boost/container/small_vector.hpp>
#include <boost/container/string.hpp>
#include <boost/unordered/unordered_flat_map.hpp>

#include "phase3_2pc/messages.h"

namespace kv::two_phase {

enum class Conflict : std::uint8_t {
  home,      // each key has a home that coordinates its updates, in a queue; wait-die for the rest
  wait_die,  // the replica that gets the request coordinates; wait-die
  no_wait,   // the replica that gets the request coordinates; every conflict aborts
};

/// Identifies an update at its coordinator's node, through all its transactions. Never 0.
using Ticket = std::uint64_t;

/// A request for keys. While it is in a table, its address identifies it.
struct Claim {
  std::vector<std::string> keys;  // sorted, each once
  Age age;
  TxnId txn;              // foreign: the transaction; own: see OwnClaims::on_decided()
  Ticket ticket = 0;      // own: the update; 0: foreign
  std::size_t bytes = 0;  // own: how much it writes
  bool holds = false;
  bool lacks_budget = false;  // its keys were free, but the byte budget was used up
  bool prepared = false;      // promised: its keys can't be read

  bool own() const { return ticket != 0; }
  bool is_wide() const { return keys.front().empty(); }
};

/// What a call of the LockTable has done to other claims.
struct LockChanges {
  std::vector<Claim*> granted;  // these have got their keys
  std::vector<Claim*> died;     // these may not wait any longer, and have left the table
};

class LockTable {
 public:
  /// Own claims get no keys while the current ones write `own_bytes_max` or more.
  explicit LockTable(Conflict conflict, std::size_t own_bytes_max = SIZE_MAX)
      : conflict_(conflict), own_bytes_max_(own_bytes_max) {}

  enum class Verdict : std::uint8_t { granted, waits, dies };

  /// Adds a claim. If it gets its keys, others may have to die.
  Verdict take(Claim& claim, LockChanges& changes);
  /// Removes a claim, whether it held keys or waited. Other claims may get their keys.
  void release(Claim& claim, LockChanges& changes);

  /// Returns null if the key is free.
  const Claim* holder_of(std::string_view key) const;
  /// Whether a promised claim has the key, or all keys.
  bool prepared(std::string_view key) const;
  std::size_t locked() const { return locked_; }
  /// The bytes that the own claims with keys write.
  std::size_t own_bytes() const { return own_bytes_; }
  void clear();

  void check_invariants() const;

 private:
  struct Lock {
    Claim* holder = nullptr;
    std::vector<Claim*> waiters;
  };
  struct Hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view key) const;
  };
  struct Equal {
    using is_transparent = void;
    bool operator()(std::string_view one, std::string_view other) const { return one == other; }
  };
  /// This type holds 22 bytes without an allocation; std::string has 15.
  using Key = boost::container::string;
  /// The pointers are valid until a key is added to the table.
  using Conflicts = boost::container::small_vector<const Lock*, 4>;

  Conflicts conflicts_of(const Claim& claim) const;
  bool has_conflicts(const Claim& claim) const;
  bool is_free_for(const Claim& claim) const;
  bool may_wait(const Claim& claim) const;
  bool may_wait_for(const Claim& claim, const Claim& holder) const;
  bool has_budget_for(const Claim& claim) const;
  void wait_for_budget(Claim& claim);
  void stop_waiting_for_budget(Claim& claim);
  void grant_free_budget(LockChanges& changes);
  void lock_keys(Claim& claim);
  void grant(Claim& claim, LockChanges& changes);
  void leave_queues(Claim& claim);
  void grant_to_waiters(const Claim& gone, LockChanges& changes);
  const Lock* find(std::string_view key) const;

  Conflict conflict_;
  std::size_t own_bytes_max_;
  boost::unordered_flat_map<Key, Lock, Hash, Equal> locks_;
  std::size_t locked_ = 0;  // keys
  std::size_t own_bytes_ = 0;
  std::map<Age, Claim*> awaiting_budget_;
};

}  // namespace kv::two_phase
