// The coordinator of two-phase commit: it asks all participants to vote on a transaction, and
// commits it if all vote yes. It follows section 7.4 of Bernstein, Hadzilacos and Goodman:
//
//   coordinator.cc   rules C1 to C7: the votes, the decision, the acknowledgements, the timeouts
//   termination.cc   rule C8: the answer to an uncertain participant
//   recovery.cc      rule C9: the restart from the DT log
//
// The folder roles/ has the bookkeeping, which a first reading can skip.
//
// Presumed abort is the default: a transaction that the coordinator does not know was aborted. So
// an abort needs no record and no acknowledgement. Presumed commit is the opposite: commits need no
// acknowledgement, but aborts do. Then the coordinator must record a transaction before anyone
// prepares it, or a crash would make it unknown, and so committed.
//
// The participant of the coordinator's own node gets calls instead of messages. It has locked the
// keys before the transaction begins, and does not vote: the commit record covers both roles.
//
// The coordinator knows no clients. The UpdateScheduler gives it transactions, and must get every
// result that the functions here return. Use it from one thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/replica.h"
#include "phase3_2pc/messages.h"
#include "phase3_2pc/options.h"
#include "phase3_2pc/participant.h"
#include "phase3_2pc/replica/outbox.h"
#include "phase3_2pc/replica/resender.h"
#include "phase3_2pc/replica/tally.h"
#include "phase3_2pc/replica/witness.h"

namespace kv::two_phase {

/// A transaction that the coordinator has just aborted. Its keys are free again.
struct Aborted {
  enum class Cause : std::uint8_t {
    vote,          // `peer` gave `vote`
    vote_timeout,  // `peer` did not vote within the vote timeout
    deadline,      // `peer` had not voted when the transaction's deadline passed
    abandoned,     // see abort_undecided()
  };

  Ticket ticket = 0;
  Transaction transaction;
  Instant prepare_sent_at{};  // when the Prepare was last sent
  Cause cause = Cause::abandoned;
  NodeId peer;
  VoteValue vote = VoteValue::yes;
};

class Coordinator {
 public:
  /// The references must outlive it.
  Coordinator(NodeId self, const TwoPhaseOptions& options, Participant& participant,
              Outbox& outbox);
  Coordinator(const Coordinator&) = delete;
  Coordinator& operator=(const Coordinator&) = delete;

  // --- phase 1 ---

  /// Gives the transaction its ID, and sends VOTE-REQ. Requires is_ready(), and that `ticket` holds
  /// the keys at this node. The transaction aborts if votes are missing at `deadline`. The
  /// reference is valid until the next call.
  const Transaction& begin(Instant now, Ticket ticket, Transaction&& transaction, Instant deadline);
  /// Counts a YES. Returns the transaction that a NO has aborted.
  [[nodiscard]] std::optional<Aborted> on_vote(Instant now, NodeId from, const Vote& vote,
                                               Effects& out);

  // --- phase 2 ---

  /// Call it at the end of a turn. All transactions that have their votes share one commit record.
  void record_commits(Effects& out);
  /// Sends COMMIT for one transaction whose record is on disk now. Call it again until it returns
  /// nothing.
  [[nodiscard]] std::optional<Ticket> on_durable(Instant now, const Durable& durable, Effects& out);
  void on_ack(NodeId from, const TxnId& txn);

  // --- timeouts, termination and recovery ---

  /// Repeats messages, and returns each transaction that it aborts. Call it again until it returns
  /// nothing.
  [[nodiscard]] std::optional<Aborted> tick(Instant now, Effects& out);
  Instant wake_at() const;
  /// Answers a DECISION-REQ.
  void on_inquiry(NodeId from, const TxnId& txn);
  /// Reads one record of the DT log. A restart calls restore_head(), recover(), and then start().
  void recover(RecordKind kind, ByteView body);

  // The public functions below are not in the book.

  // --- boots and snapshots ---

  /// Begins a boot whose number is higher than all recovered ones, and than `boot_above`.
  void start(Instant now, std::uint64_t boot_above = 0);
  /// The role crashes and loses its memory.
  void die();
  /// Appends the coordinator's part of a snapshot.
  void encode_head(Bytes& head) const;
  bool restore_head(ByteView head);
  std::uint64_t boot() const { return boot_; }
  /// Whether the boot number is on disk, so that the IDs of new transactions are unique.
  bool is_ready() const { return boot_durable_; }

  // --- for the other parts of the replica ---

  /// Returns true about every resend_after while votes are late. Then the replica sends a
  /// heartbeat, so that participants wait for the decision and don't ask each other (rule P6).
  bool take_heartbeat() { return std::exchange(owes_heartbeat_, false); }
  /// Aborts all transactions that have no commit record.
  [[nodiscard]] std::vector<Aborted> abort_undecided(Instant now, Effects& out);
  /// Whether every transaction is decided, and every commit record is on disk.
  bool is_quiet() const { return undecided_ == 0 && persisting_.empty(); }
  /// Stops waiting for acknowledgements, because all members of a new list have every commit.
  /// Requires is_quiet(). See MemberChanges.
  void forget_all();

  // The node's Lamport clock gives transactions their ages. It is recovered with the records.
  std::uint64_t next_clock() { return ++clock_; }
  std::uint64_t clock() const { return clock_; }
  void advance_clock(std::uint64_t clock) { clock_ = std::max(clock_, clock); }

  // --- the state of the transactions ---

  /// Everything before this transaction is finished at all members.
  TxnId mark() const;
  std::uint64_t next_sequence() const { return first_sequence_ + entries_.size(); }
  /// Whether the transaction with this sequence, or a later one, waits for votes or for its commit
  /// record.
  bool is_deciding_since(std::uint64_t sequence) const;
  /// Whether the commit record of this running transaction is on its way to the disk.
  bool is_committing(const TxnId& txn) const;

  /// Counts the transactions from the oldest unfinished one on.
  std::size_t remembered() const { return entries_.size(); }
  /// Counts the transactions that have begun and are not decided.
  std::size_t undecided() const { return undecided_; }
  /// Counts the commits that are applied here, and whose record is on its way to the disk.
  std::size_t persisting() const { return persisting_.size(); }
  /// Counts the decisions that some member has not acknowledged.
  std::size_t unacknowledged() const;
  void check_invariants() const;

 private:
  /// A commit passes these in order. An abort skips `persisting`. The presumed decision skips
  /// `announcing`.
  enum class State : std::uint8_t {
    voting,      // Prepare is sent, and votes are missing
    voted,       // all have voted yes; the record follows at the end of the turn
    persisting,  // the commit record is on its way to the disk
    announcing,  // the decision is sent, and acknowledgements are missing
    finished,
  };
  struct Entry {
    State state = State::voting;
    bool commit = false;  // the decision
    Ticket ticket = 0;
    Tally votes;
    Tally acks;
    Instant begun{};
    Instant deadline{};
    Resender::Attempts attempts;
    Transaction transaction;

    TxnId id() const { return transaction.id; }
    bool is_undecided() const { return state == State::voting || state == State::voted; }
  };
  struct Persisting {
    std::uint64_t flush;  // see Durable
    std::uint64_t sequence;
  };
  struct AbortReason {  // see Aborted
    Aborted::Cause cause = Aborted::Cause::abandoned;
    NodeId peer{};
    VoteValue vote = VoteValue::yes;
  };
  struct Head;

  // The book's steps:
  void close_if_all_voted(Entry& entry);
  void decide_commit(Entry& entry);
  void announce_commit(Instant now, Entry& entry, Effects& out);
  Aborted decide_abort(Instant now, Entry& entry, AbortReason reason, Effects& out);
  /// Each decision ends with this call, which may erase `entry`.
  void await_acks(Instant now, Entry& entry);
  std::optional<Aborted> abort_if_late(Instant now, Entry& entry, Effects& out);
  void recover_start(const TxnId& txn);
  void recover_commit(const TxnId& txn);
  const std::vector<NodeId>& participants() const { return outbox_.peers(); }
  bool presumes_commit() const { return options_.presumed == Presumed::commit; }

  // In roles/coordinator_table.cc:
  Entry& add_entry(Instant now, Ticket ticket, Transaction&& transaction, Instant deadline);
  void record_start_if_needed(const TxnId& txn);
  bool forget_if_presumed(Entry& entry);
  void forget(const TxnId& txn);
  void finish(Entry& entry);
  void forget_finished();
  /// Returns null if the transaction is forgotten, or belongs to another boot.
  Entry* find(const TxnId& txn);
  bool has_entry(const TxnId& txn) const;
  Entry& entry_at(std::uint64_t sequence) { return entries_.at(sequence - first_sequence_); }
  /// Returns null unless the decision is announced, and acknowledgements are missing.
  Tally* awaited_acks(const TxnId& txn);
  /// Requires that the transaction is decided, or unknown.
  bool is_committed(const TxnId& txn);
  void start_timer(Instant now, Entry& entry);
  void repeat_prepare(Instant now, Entry& entry);
  std::optional<AbortReason> overdue_vote(Instant now, const Entry& entry);
  // These write log lines, count, and inform the simulator's checks.
  void report_vote(Instant now, const Entry& entry, NodeId from, VoteValue vote,
                   Effects& out) const;
  void report_decided(Entry& entry, Effects& out);
  void report_commit(const TxnId& txn) const;
  Aborted report_abort(Entry& entry, AbortReason reason, Effects& out);

  // About boots, in roles/coordinator_boots.cc:
  /// Whether this boot or an earlier one can have begun the transaction.
  bool is_own(const TxnId& txn) const { return txn.coordinator == self_ && txn.boot <= boot_; }
  void repeat_commit_unless_presumed(const TxnId& txn);

  const NodeId self_;
  const TwoPhaseOptions& options_;
  Participant& participant_;
  Outbox& outbox_;
  const OptionalWitness witness_;
  Resender resender_;

  std::uint64_t boot_ = 0;
  bool boot_durable_ = false;
  std::uint64_t clock_ = 0;

  std::deque<Entry> entries_;  // the transactions of this boot, from first_sequence_ on
  std::uint64_t first_sequence_ = 1;
  std::size_t undecided_ = 0;
  std::vector<std::uint64_t> voted_;   // the sequences of the entries in that state
  std::deque<Persisting> persisting_;  // oldest first
  std::uint64_t last_flush_ = 0;
  bool owes_heartbeat_ = false;
  Instant next_heartbeat_at_{};       // no heartbeat is owed before this time
  std::map<TxnId, Tally> recovered_;  // decisions of earlier boots, with their acknowledgements
};

}  // namespace kv::two_phase
