// The participant of two-phase commit: it votes on transactions, and applies those that commit to
// its copy of the store. It follows section 7.4 of Bernstein, Hadzilacos and Goodman:
//
//   participant.cc   rules P1 to P4: the vote, the decision, the acknowledgement
//   termination.cc   rules P5 to P7: the cooperative termination protocol
//   recovery.cc      rule P8: the restart from the DT log
//
// The folder roles/ has the locks, timers, reads and snapshots, which a first reading can
// skip.
//
// A yes vote is a promise. From then on the participant is uncertain, and never decides alone. The
// keys stay locked until it learns the decision, and no GET can read them. Outside the rules, such
// a transaction is called promised or prepared. It is in doubt if its coordinator is silent too.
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
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "phase3_2pc/locks/lock_table.h"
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

  // --- the protocol ---

  /// Answers a VOTE-REQ, as soon as the transaction has its locks.
  void on_prepare(Instant now, Transaction&& transaction, Effects& out);
  /// Obeys a COMMIT or an ABORT.
  void on_decision(Instant now, const Decision& decision, Effects& out);
  /// Answers the DECISION-REQ of another participant.
  void on_inquiry(Instant now, NodeId from, const TxnId& txn, Effects& out);
  /// Runs the timeout actions.
  void tick(Instant now, Effects& out);
  Instant wake_at() const;
  /// Reads one record of the DT log. A restart restores the snapshot, calls recover() for each
  /// later record, and then calls start().
  void recover(RecordKind kind, ByteView body);
  void start(Instant now);

  // The public functions below are not in the book.

  // --- news about other coordinators, and about the disk ---

  void on_header(NodeId from, const Header& header);
  /// That node's coordinator runs, so it will decide its transactions.
  void on_coordinator_alive(Instant now, NodeId node) { alive_at_[node] = now; }
  /// Without disk space the participant promises nothing new, but finishes what it has promised.
  void set_disk_space(bool has_space) { has_disk_space_ = has_space; }

  // --- the locks of this node's own updates ---

  /// Requests the keys of `command`. take_granted() reports the tickets that get their keys later.
  LockTable::Verdict claim(Instant now, Ticket ticket, Age age, const Command& command,
                           Effects& out);
  /// Releases the ticket's keys, or its place in the queue.
  void release(Instant now, Ticket ticket, Effects& out);
  bool has_granted() const { return own_.has_granted(); }
  std::vector<Ticket> take_granted() { return own_.take_granted(); }
  /// Applies the changes of a transaction whose commit record is on its way to the disk. The ticket
  /// keeps its keys until release(), when that record is on disk.
  void apply_own(Ticket ticket, const Transaction& transaction);
  /// Releases the keys of all that the crashed coordinator had not decided. The next call must be
  /// catch_up().
  void release_undecided() { own_.release_undecided(deferred_changes_); }
  /// Releases the other keys when the coordinator has restarted: then its records are on disk.
  void release_decided() { own_.release_decided(deferred_changes_); }
  /// Votes on the transactions that got their keys from the two functions above.
  void catch_up(Instant now, Effects& out);

  // --- reads ---

  /// Whether this view must lock its keys, because some of them are promised. Its keys may never
  /// all be free at once otherwise.
  bool must_lock(const Command& view) const;
  CommittedState::Plan plan(const Command& command);
  /// Answers a GET, a scan or another view: at once, or when its keys are decided. After the
  /// timeout the answer is `unavailable`.
  void read(Instant now, RequestId id, const Command& command, Effects& out);
  void read_now(const Command& command, Reply& reply) { state_->read(command, reply); }

  // --- snapshots, backups and crashes ---

  /// Freezes a snapshot and appends its head.
  void begin_snapshot(Bytes& head);
  bool next_items(Bytes& out, std::size_t bytes_max);
  /// Abandons the rest of the snapshot.
  void end_snapshot();
  bool restore_head(ByteView head);
  bool restore_items(ByteView items) { return state_->restore_items(items); }
  /// Takes the place of start() in the backup of a stopped replica. Commits all promised
  /// transactions, and returns their number. A client may have been told that one is done, but not
  /// that it failed: that answer waits for this replica's abort record (see Denials).
  std::size_t commit_promised();
  /// The role crashes and loses its memory. The next tick() refuses the waiting GETs.
  void die();

  // --- changes of the members: see MemberChanges ---

  /// While paused, the participant votes no, also on the transactions that wait for their keys.
  void set_paused(Instant now, bool paused, Effects& out);
  /// Returns the transactions that it has promised to `dead` coordinators, in order. Returns
  /// nothing if it holds any other, or can find out a decision by itself.
  std::optional<std::vector<TxnId>> promised_to(const std::vector<DeadMember>& dead) const;
  /// The last known boot of that node's coordinator.
  std::uint64_t boot_of(NodeId node) const { return coordinators_.boot_of(node); }
  /// Commits the transactions of the removed coordinators in `left`, which all members have
  /// promised. Then forgets those coordinators.
  void commit_for_removed(Instant now, const std::vector<NodeId>& left, Effects& out);

  // --- the state ---

  void take_changes(Effects& out) { state_->take_changes(out.changes); }
  const CommittedState& state() const { return *state_; }
  std::optional<DataDigest> continue_digest() { return state_->continue_digest(); }
  void end_digest() { state_->end_digest(); }
  const LockTable& locks() const { return locks_; }
  bool holds(const TxnId& txn) const { return held_.contains(txn); }
  /// Counts the transactions that are promised and not decided.
  std::size_t prepared() const { return prepared_; }
  /// Counts the promises that this process has given.
  std::uint64_t promises() const { return last_promised_; }
  /// Counts the transactions of other coordinators that wait for their keys.
  std::size_t waiting() const { return held_.size() - prepared_; }
  /// Counts the promised transactions whose coordinator is silent.
  std::size_t in_doubt() const { return in_doubt_; }
  /// The age of the oldest transaction in doubt, at its last timeout.
  Duration oldest_doubt() const;
  std::size_t tombstones() const { return coordinators_.tombstones(); }
  void check_invariants() const;

 private:
  /// The participant asks only the coordinator at this many timeouts, and then all members.
  static constexpr unsigned timeouts_before_doubt = 1;
  /// After this many timeouts, only one timeout in this many sends an inquiry.
  static constexpr unsigned inquiry_backoff = 8;
  /// The retry of an overtaken transaction comes within this time, or not at all.
  static constexpr Duration thaw_interval = std::chrono::seconds{2};

  /// A transaction of another coordinator. It waits for its keys, or is promised.
  struct Held {
    explicit Held(Transaction&& prepared)
        : claim{.keys = keys_of(prepared), .age = prepared.age, .txn = prepared.id},
          transaction(std::move(prepared)) {}

    /// Whether the participant has voted yes. It holds no transaction whose decision it knows.
    bool is_uncertain() const { return claim.prepared; }
    bool has_silent_coordinator() const { return timeouts > timeouts_before_doubt; }

    Claim claim;
    Transaction transaction;
    Instant since{};         // when the Prepare arrived, or the role restarted
    Instant ask_at = never;  // when the wait for the decision times out
    Instant asked_last{};
    /// When the vote or the last inquiry was sent. Empty if the next timeout must ask in any case.
    std::optional<Instant> sent_at;
    unsigned timeouts = 0;
    std::uint64_t number = 0;  // promises are numbered from 1; a recovered one has 0
  };
  struct AskDue {
    Instant at;
    TxnId txn;
  };
  struct Head;

  // The book's steps:
  void request_locks(Instant now, Transaction&& transaction, Effects& out);
  void apply_lock_changes(Instant now, LockChanges& changes, Effects& out);
  void cast_vote(Instant now, Held& held, Effects& out);
  void send_vote(const TxnId& txn, VoteValue value) { outbox_.vote(txn.coordinator, {txn, value}); }
  void decide(Instant now, Held& held, bool commit, Effects& out);
  void on_timeout(Instant now, Held& held, Effects& out);
  void ask(const Held& held);
  void recover_yes(Transaction&& transaction);
  void recover_decision(const TxnId& txn, bool commit);

  // In roles/participant_admission.cc:
  bool needs_vote(const Transaction& transaction);
  VoteValue choose_vote(Instant now, Held& held, Effects& out);
  bool is_overtaken(const Transaction& transaction);
  void abort_unless_decided(Instant now, const TxnId& txn, Effects& out);
  void acknowledge(const Decision& decision);
  /// Returns true for Commit, false for Abort, and nothing if the decision is not known here.
  std::optional<bool> known_decision(const TxnId& txn) const;
  void report_outcome(Instant now, const Held& held, bool commit, Effects& out);
  bool presumes_commit() const { return options_.presumed == Presumed::commit; }

  // In roles/participant_locking.cc:
  void become_uncertain(Held& held);
  /// Releases the locks of a transaction that is decided or was not promised, and forgets it.
  void release_locks(Instant now, const TxnId& txn, Effects& out);
  Held& lock_recovered(Transaction&& transaction);
  void unlock_recovered(const TxnId& txn);
  Held* find(const TxnId& txn);
  std::vector<TxnId> all_held() const;
  std::vector<TxnId> held_of(const std::vector<NodeId>& coordinators) const;

  // In roles/participant_timers.cc:
  void start_timer(Instant now, Held& held);
  void time_out_recovered(Instant now, Held& held);
  Held* next_timeout(Instant now);
  bool count_timeout(Instant now, Held& held, Effects& out);
  void expire_reads(Instant now, Effects& out);

  // In roles/participant_reads.cc and roles/participant_membership.cc:
  void mark_undecided(const Reply& reply) const;
  void recover_members(RecordKind kind, ByteView body);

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
  LockChanges deferred_changes_;  // see catch_up()
  KnownCoordinators coordinators_;
  std::map<NodeId, Instant> alive_at_;  // the last sign of each coordinator
  WaitingReads reads_;
  Bytes key_buffer_;
  std::deque<AskDue> ask_dues_;
  std::size_t prepared_ = 0;
  std::uint64_t last_promised_ = 0;  // the number of the last promise
  std::size_t in_doubt_ = 0;
  Revision recovered_revision_ = 0;  // the highest of the promises that a restart has found open
  Instant thaws_at_{};               // see CommittedState::freeze_absent_keys()
  bool has_disk_space_ = true;
  bool members_changing_ = false;
};

}  // namespace kv::two_phase
