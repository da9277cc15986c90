// Delays the answer "not done" of a begun update until nothing can commit it any more.
//
// When an operator removes a lost coordinator, the remaining members commit everything that all of
// them promised (see MemberChanges). Any member may be the only one that remains, and a silent one
// may have promised. So the answer waits until every other member has the abort on disk, for each
// transaction that the update began. If one does not confirm in time, the client gets `unknown`.
//
// So a coordinator that is only cut off may abort what the others commit, and no client learns it:
//  - A member commits the transaction only if it still held it when it promised the new list. From
//    that promise on it ignores the coordinator, so its confirmation never comes.
//  - Confirmations that come after the coordinator has joined again don't count: see give_up().
//  - Reads at the removed replicas don't show the write, but their ReadLease ended before the
//    commit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/options.h"
#include "phase3_2pc/replica/outbox.h"

namespace kv::two_phase {

inline bool says_not_done(Status status) {
  return status == Status::aborted || status == Status::unavailable ||
         status == Status::bad_request;
}

class Denials {
 public:
  struct Denial {
    Asker asker;
    Reply reply;
    std::vector<TxnId> aborted;
  };

  Denials(const TwoPhaseOptions& options, Outbox& outbox) : options_(options), outbox_(outbox) {}

  /// Keeps `reply` until all peers have confirmed all `aborted`. There is at least one peer
  /// and one transaction.
  void add(Instant now, const std::vector<TxnId>& aborted, const Asker& asker, Reply reply);
  /// `from` has the abort of `txn` on disk. Returns the denial that now has all confirmations.
  [[nodiscard]] std::optional<Denial> on_ack(NodeId from, const TxnId& txn);
  /// Call it when this replica has ceased to be a member. The next tick() returns all denials.
  void give_up();
  /// Repeats the aborts. Returns the denials that were not confirmed in time.
  [[nodiscard]] std::vector<Denial> tick(Instant now);
  Instant wake_at() const { return waiting_.empty() ? never : check_at_; }

 private:
  struct Waiting {
    Denial denial;
    Instant until{};
    std::size_t acks_missing = 0;
  };

  const TwoPhaseOptions& options_;
  Outbox& outbox_;
  std::map<std::uint64_t, Waiting> waiting_;                       // by number, oldest first
  std::map<std::pair<TxnId, NodeId>, std::uint64_t> unconfirmed_;  // the number that waits for it
  std::uint64_t last_number_ = 0;
  Instant check_at_ = never;
};

}  // namespace kv::two_phase
