// Turns clients' updates into transactions for the Coordinator, and its decisions into replies.
//
// An update first locks its keys at its own replica. With these locks, the replica has every
// committed value of the keys, so the result of the update is known at once: its outcome, its
// changes, or that it is a retry. The transaction carries that result to all members. If it loses a
// conflict at another replica, the update pauses, and begins another transaction.
//
// Transactions begin in rounds. Until one round is decided and its clients have come back, new
// updates collect for the next (Gathering). So a single update starts at once, and many updates
// share messages and syncs. Under load, SharedRounds says when a round begins.
//
// It belongs to the coordinator's role, and crashes with it. Use it from one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "common/core/gathering.h"
#include "common/core/ids.h"
#include "common/core/random.h"
#include "common/core/time.h"
#include "common/core/turn_budget.h"
#include "common/kv/command.h"
#include "common/kv/replica.h"
#include "phase3_2pc/coordinator.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/options.h"
#include "phase3_2pc/participant.h"
#include "phase3_2pc/replica/outbox.h"
#include "phase3_2pc/replica/peer_health.h"
#include "phase3_2pc/requests/pending_updates.h"
#include "phase3_2pc/requests/replies.h"

namespace kv::two_phase {

class UpdateScheduler {
 public:
  /// These parts of the replica must outlive the scheduler.
  struct Others {
    Coordinator& coordinator;
    Participant& participant;
    PeerHealth& peer_health;
    Replies& replies;
    Outbox& outbox;
  };
  UpdateScheduler(NodeId self, const TwoPhaseOptions& options, Others others);
  UpdateScheduler(const UpdateScheduler&) = delete;
  UpdateScheduler& operator=(const UpdateScheduler&) = delete;

  /// Accepts an update, or a view that must lock its keys. Exactly one reply follows, unless the
  /// process ends.
  void submit(Instant now, const Asker& asker, const Command& command, Effects& out);
  /// Call it at the end of a turn. If a round is due, it begins with the updates that have their
  /// locks.
  void flush(Instant now, Effects& out);

  // For SharedRounds:
  /// While true, flush() begins a round only if another coordinator's transaction waits for keys.
  void share_rounds(bool shares) { shares_rounds_ = shares; }
  /// Whether an update has its locks, and a round could begin.
  bool may_begin() const;
  void begin_round(Instant now, Effects& out);

  // The coordinator's results:
  void on_commit(Instant now, Ticket ticket, Effects& out);
  void on_abort(Instant now, const Aborted& aborted, Effects& out);

  void tick(Instant now, Effects& out);
  Instant wake_at() const;

  /// The role crashes. Call it before Coordinator::die(). Waiting clients get a deferred reply.
  void die();
  /// Works like die(), for a replica that leaves the cluster. Waiting clients get a reply that
  /// stays true even if another copy of its disk returns.
  void leave();
  /// The participant crashed and lost the locks. Everything undecided aborts at the next flush().
  void lose_participant() { participant_lost_ = abandons_ = true; }
  void regain_participant() { participant_lost_ = false; }

  // For changes of the members (see MemberChanges):
  /// While true, no transaction begins.
  void set_paused(bool paused) { members_changing_ = paused; }
  /// Ends the updates that these former members have forwarded.
  void drop_forwarded_by(Instant now, const std::vector<NodeId>& left, Effects& out);

  /// Counts the updates that have no reply yet.
  std::size_t pending() const { return pending_.all().size(); }
  /// Counts the pending updates that were not forwarded.
  std::size_t pending_of_own_clients() const { return pending_.of_own_clients(); }

 private:
  std::optional<std::string_view> refusal() const;
  void lock_keys(Instant now, PendingUpdate& update, Effects& out);

  Instant next_round_at() const;
  void begin(Instant now, PendingUpdate& update, Effects& out);
  std::optional<Reply> reply_without_transaction(Instant now, const PendingUpdate& update,
                                                 CommittedState::Plan& plan) const;
  Transaction transaction_of(const PendingUpdate& update, CommittedState::Plan& plan) const;

  PendingUpdate& end_attempt(const Aborted& aborted);
  void on_no_vote(Instant now, PendingUpdate& update, const Aborted& aborted, Effects& out);
  void retry_later(Instant now, PendingUpdate& update, const Aborted& aborted);
  void retry_due(Instant now, Effects& out);
  void abandon_all(Instant now, Effects& out);
  void clear();

  const NodeId self_;
  const TwoPhaseOptions& options_;
  Coordinator& coordinator_;
  Participant& participant_;
  PeerHealth& peer_health_;
  Replies& replies_;
  Outbox& outbox_;
  Random random_;

  PendingUpdates pending_;
  std::deque<Ticket> ready_;                // updates with locks, which wait for a round
  std::multimap<Instant, Ticket> retries_;  // by the end of their pause
  std::uint64_t round_first_ = 0;           // the first sequence of the newest round
  std::uint64_t round_size_ = 0;            // its transactions; 0 when all are decided
  Gathering gathering_;
  TurnBudget budget_;  // of planning
  bool shares_rounds_ = false;
  bool participant_lost_ = false;
  bool abandons_ = false;  // abort everything undecided at the next flush()
  bool members_changing_ = false;
};

}  // namespace kv::two_phase
