// The participant of two-phase commit: it votes on transactions, and applies those that commit to
// its copy of the store. participant.cc has the rules P1 to P7, and participant_recovery.cc has P8:
//
//   on_prepare()            locks the keys, records the promise, votes
//   on_decision()           commits or aborts, and acknowledges
//   tick(), on_inquiry()    ask for a missing decision, and answer such questions
//   recover(), start()      continue after a crash
//
// It promises (votes yes) when its PREPARED record is on disk. After that it never decides alone.
// Until it learns the decision, the key stays locked and no GET can read it. It asks for the
// decision: first the coordinator, and all others if that is silent (cooperative termination). A
// replica that has not voted refuses the transaction durably and answers abort. A replica that has
// promised too does not know either.
//
// The participant does not vote for its own node's coordinator: the commit record covers both
// roles. It only locks the keys: see OwnClaims. KnownCoordinators recognises late and repeated
// messages. Use it from one thread. witness_ only reports to the simulator's checks.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "phase3_2pc/lock_table.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/options.h"
#include "phase3_2pc/replica/committed_state.h"
#include "phase3_2pc/replica/known_coordinators.h"
#include "phase3_2pc/replica/outbox.h"
#include "phase3_2pc/replica/own_claims.h"
#include "phase3_2pc/replica/witness.h"
#include "phase3_2pc/requests/forwards.h"
#include "phase3_2pc/requests/waiting_reads.h"

namespace kv::two_phase {

class Participant {
 public:
  Participant(NodeId self, const TwoPhaseOptions& options, Forwards& forwards, Outbox& outbox);
  Participant(const Participant&) = delete;
  Participant& operator=(const Participant&) = delete;

  // Messages of other coordinators, and of participants in doubt:
  void on_header(NodeId from, const Header& header);
  /// That node's coordinator runs, so it will decide its transactions.
  void on_coordinator_alive(Instant now, NodeId node) { alive_at_[node] = now; }
  void on_prepare(Instant now, Transaction&& transaction, Effects& out);
  void on_decision(Instant now, const Decision& decision, Effects& out);
  void on_inquiry(Instant now, NodeId from, const TxnId& txn, Effects& out);

  // Calls of this node's scheduler and coordinator. take_granted() reports the tickets that get
  // their keys later.
  LockTable::Verdict claim(Instant now, Ticket ticket, Age age, const Command& command,
                           Effects& out);
  /// Releases the ticket's keys, or its place in the queue.
  void release(Instant now, Ticket ticket, Effects& out);
  bool has_granted() const { return own_.has_granted(); }
  std::vector<Ticket> take_granted() { return own_.take_granted(); }
  /// The commit record was returned as an effect. Applies the changes. The ticket keeps its keys
  /// until release(), when that record is on disk.
  void apply_own(Ticket ticket, const Transaction& transaction);
  /// The coordinator crashed: releases the keys of everything that it had not decided. The next
  /// call must be catch_up(), which reports who got them.
  void release_undecided() { own_.release_undecided(turned_); }
  /// The coordinator restarted, so all records that it had returned are on disk.
  void release_decided() { own_.release_decided(turned_); }
  void catch_up(Instant now, Effects& out);

  /// Whether this view must lock its keys, because some of them are promised. Its keys may never
  /// all be free at once otherwise.
  bool must_lock(const Command& view) const;
  CommittedState::Plan plan(const Command& command);

  /// A GET, a scan, or any other view. Answered at once, or when its keys are no longer in doubt,
  /// or with unavailable after the timeout.
  void read(Instant now, RequestId id, const Command& command, Effects& out);

  /// Without space it promises nothing new, but finishes what it promised.
  void see_room(bool has_room) { has_room_ = has_room; }

  void tick(Instant now, Effects& out);
  Instant wake_at() const;

  // After a start: the snapshot's parts, then the records, then start().
  bool restore_head(ByteView head);
  bool restore_items(ByteView items) { return state_->restore_items(items); }
  void recover(RecordKind kind, ByteView body);
  void start(Instant now);
  /// For a backup of a stopped replica, in the place of start(). Commits all that is promised, and
  /// returns how many. Each may have been acknowledged, and none was denied to its client: a denial
  /// waits for this replica's record of the abort (see Denials).
  std::size_t commit_promised();
  void read_now(const Command& command, Reply& reply) { state_->read(command, reply); }
  /// The role crashes and loses its memory. The next tick() refuses the waiting GETs.
  void die();

  // For changes of the members (see MemberChanges):
  /// While true it promises nothing, and refuses claims that wait for a promise.
  void hold_still(Instant now, bool still, Effects& out);
  /// What it promised to `dead` coordinators, in order. Nothing if it promised something to others,
  /// or can find out the decision by itself.
  std::optional<std::vector<TxnId>> promised_to(const std::vector<DeadMember>& dead) const;
  /// The last known boot of that node's coordinator.
  std::uint64_t boot_of(NodeId node) const { return coordinators_.boot_of(node); }
  /// The members in `left` are gone. What they coordinated and all promised is committed; the rest
  /// is forgotten.
  void settle_left(Instant now, const std::vector<NodeId>& left, Effects& out);

  /// Freezes a snapshot and appends its head.
  void begin_snapshot(Bytes& head);
  bool next_items(Bytes& out, std::size_t bytes_max);
  /// The rest of the snapshot is not needed.
  void end_snapshot();

  void take_changes(Effects& out) { state_->take_changes(out.changes); }
  const CommittedState& state() const { return *state_; }
  const LockTable& locks() const { return locks_; }
  bool holds(const TxnId& txn) const { return held_.contains(txn); }
  /// Promised and not decided.
  std::size_t prepared() const { return prepared_; }
  /// How many promises this process has given.
  std::uint64_t promises() const { return last_promised_; }
  /// Transactions of other coordinators that wait for their keys.
  std::size_t waiting() const { return held_.size() - prepared_; }
  /// Promised, and asked about more than once without an answer.
  std::size_t in_doubt() const { return in_doubt_; }
  /// The age of the oldest of them when it was last asked about.
  Duration oldest_doubt() const;
  std::size_t tombstones() const { return coordinators_.tombstones(); }
  void check_invariants() const;

 private:
  /// A transaction of another coordinator. It waits for its keys, or is promised.
  struct Held {
    explicit Held(Transaction&& prepared)
        : claim{.keys = keys_of(prepared), .age = prepared.age, .txn = prepared.id},
          transaction(std::move(prepared)) {}

    Claim claim;
    Transaction transaction;
    Instant since{};
    Instant ask_at = never;  // promised: when to ask for the decision
    Instant asked_last{};
    unsigned asked = 0;
    std::uint64_t number = 0;  // promised: in this order. 0: before this run of the role
  };
  struct AskDue {
    Instant at;
    TxnId txn;
  };
  struct Head;

  void promise(Instant now, Held& held, Effects& out);
  void vote(const TxnId& txn, VoteValue value) { outbox_.vote(txn.coordinator, {txn, value}); }
  bool has_diverged(const Transaction& transaction) const;
  bool is_overtaken(const Transaction& transaction);
  void decide(Instant now, Held& held, bool commit, Effects& out);
  void decide_unheld(const Decision& decision);
  void drop(Instant now, const TxnId& txn, Effects& out);
  void settle(Instant now, LockTable::Turned& turned, Effects& out);
  void ask_who_is_due(Instant now, Effects& out);
  void plan_ask(Instant now, Held& held);
  bool ask(Instant now, Held& held, Effects& out);
  bool is_silent(Instant now, NodeId coordinator) const;
  void mark_undecided(const Reply& reply) const;
  void recover_prepared(Transaction&& transaction);
  std::vector<TxnId> held_of(const std::vector<NodeId>& coordinators) const;
  void recover_left(const std::vector<NodeId>& left);
  void recover_decision(const TxnId& txn, bool committed);
  bool presumes_commit() const { return options_.presumed == Presumed::commit; }

  const NodeId self_;
  const TwoPhaseOptions& options_;
  Forwards& forwards_;
  Outbox& outbox_;
  const OptionalWitness witness_;
  std::unique_ptr<CommittedState> state_;
  std::unique_ptr<CommittedState> frozen_state_;  // from before a crash, while a snapshot reads it
  LockTable locks_;
  boost::unordered_flat_map<TxnId, std::unique_ptr<Held>, std::hash<TxnId>> held_;
  OwnClaims own_;
  LockTable::Turned turned_;  // of releases without a time; for catch_up()
  KnownCoordinators coordinators_;
  std::map<NodeId, Instant> alive_at_;  // the last sign of each coordinator
  WaitingReads reads_;
  Bytes key_buffer_;
  std::deque<AskDue> ask_dues_;
  std::size_t prepared_ = 0;
  std::uint64_t last_promised_ = 0;  // its number
  std::size_t in_doubt_ = 0;
  Revision recovered_revision_ = 0;  // the highest of the promises that a restart has found open
  Instant thaws_at_{};               // see CommittedState::freeze_absent_keys()
  bool has_room_ = true;
  bool members_changing_ = false;
};

}  // namespace kv::two_phase
