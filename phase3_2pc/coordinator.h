// The coordinator of two-phase commit: it asks all participants to prepare a transaction, and
// commits it if all vote yes. coordinator.cc has the rules C1 to C9, in this order:
//
//   begin()                 sends Prepare
//   on_vote()               collects the votes. One no aborts
//   record_commits()        records the decision: the commit point
//   on_durable()            announces it
//   on_ack()                collects the acknowledgements, then forgets the transaction
//   tick(), on_inquiry()    deal with lost messages and silent participants
//   recover(), start()      continue after a crash
//
// Presumed abort: if a coordinator does not know a transaction, it was aborted. So an abort needs
// no record and no acknowledgement. Presumed commit is the opposite: the coordinator records a
// transaction before anyone prepares it. Then commits need no acknowledgement, but aborts do.
//
// The participant of the coordinator's own node gets calls instead of messages. It has locked the
// keys before the transaction begins, and does not vote: the commit record covers both roles.
//
// The coordinator knows no clients. The UpdateScheduler gives it transactions, and must get every
// result that the functions here return. Use it from one thread. witness_ only reports to the
// simulator's checks.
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
#include "phase3_2pc/replica/witness.h"
#include "phase3_2pc/tally.h"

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
  Instant prepare_sent_at{};  // the last time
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

  /// Gives the transaction its ID, and sends Prepare. Requires is_ready(), and that `ticket` holds
  /// the keys at this node. Votes that are missing at `deadline` abort it. The reference is valid
  /// until the next call.
  const Transaction& begin(Instant now, Ticket ticket, Transaction&& transaction, Instant deadline);
  [[nodiscard]] std::optional<Aborted> on_vote(Instant now, NodeId from, const Vote& vote,
                                               Effects& out);

  // --- phase 2 ---

  /// The last step of a turn: all transactions that have their votes share one commit record.
  void record_commits(Effects& out);
  /// Announces one commit whose record is on disk now. Call it again until it returns nothing.
  [[nodiscard]] std::optional<Ticket> on_durable(Instant now, const Durable& durable, Effects& out);
  void on_ack(NodeId from, const TxnId& txn);

  // --- failures ---

  /// Repeats messages, and stops at each transaction that it aborts. Call it again until it returns
  /// nothing.
  [[nodiscard]] std::optional<Aborted> tick(Instant now, Effects& out);
  Instant wake_at() const;
  /// True about every resend_after while votes are late. Then the replica sends a heartbeat, so
  /// that participants wait for the decision and don't ask each other (rule P6).
  bool take_heartbeat() { return std::exchange(owes_heartbeat_, false); }
  /// A participant asks for the decision.
  void on_inquiry(NodeId from, const TxnId& txn);
  /// Aborts all transactions that have no commit record.
  [[nodiscard]] std::vector<Aborted> abort_undecided(Instant now, Effects& out);

  // --- recovery: the snapshot's part, then the records, then start() ---

  /// The role crashes and loses its memory.
  void die();
  bool restore_head(ByteView head);
  void recover(RecordKind kind, ByteView body);
  /// The new boot number is higher than all recovered ones, and than `boot_above`.
  void start(Instant now, std::uint64_t boot_above = 0);
  /// Appends its part of a snapshot.
  void encode_head(Bytes& head) const;

  // --- for changes of the members (see MemberChanges) ---

  /// True when nothing that it began can still be promised, and every decision has its record on
  /// disk.
  bool is_quiet() const { return undecided_ == 0 && persisting_.empty(); }
  /// Waits for no more acknowledgements: all members of the new list have everything that it
  /// committed. Requires is_quiet().
  void forget_all();

  // --- its state ---

  std::uint64_t boot() const { return boot_; }
  /// Its boot number is on disk, so the IDs of new transactions are unique.
  bool is_ready() const { return boot_durable_; }
  /// Everything before this transaction is finished at all members.
  TxnId mark() const;
  std::uint64_t next_sequence() const { return first_sequence_ + entries_.size(); }
  /// Whether the transaction with this sequence, or a later one, waits for votes or for its commit
  /// record.
  bool is_deciding_since(std::uint64_t sequence) const;
  /// Whether the commit record of this running transaction is on its way to the disk.
  bool is_committing(const TxnId& txn) const;

  // The node's Lamport clock, for the ages of transactions. It is recovered with the records.
  std::uint64_t next_clock() { return ++clock_; }
  std::uint64_t clock() const { return clock_; }
  void see_clock(std::uint64_t clock) { clock_ = std::max(clock_, clock); }

  /// Transactions from the oldest unfinished one on.
  std::size_t remembered() const { return entries_.size(); }
  /// Transactions begun and not decided.
  std::size_t undecided() const { return undecided_; }
  /// Decided and applied here; the record is on its way to the disk.
  std::size_t unsecured() const { return persisting_.size(); }
  /// Decided, but some member has not acknowledged it.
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

    bool is_undecided() const { return state == State::voting || state == State::voted; }
  };
  struct Persisting {
    std::uint64_t flush;  // see Durable
    std::uint64_t sequence;
  };
  struct Head;

  void close_if_all_voted(Entry& entry);
  void decide_commit(Entry& entry, Effects& out);
  Aborted decide_abort(Instant now, Entry& entry, Effects& out);
  void announce_commit(Instant now, Entry& entry, Effects& out);
  void await_acks(Instant now, Entry& entry);
  void finish(Entry& entry);
  void forget_finished();
  std::optional<Aborted> abort_if_late(Instant now, Entry& entry, Effects& out);
  void recover_commit(const Transaction& transaction);

  bool presumes_commit() const { return options_.presumed == Presumed::commit; }
  /// Null if it is forgotten, or of another boot.
  Entry* find(const TxnId& txn);
  bool has_entry(const TxnId& txn) const;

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
  Instant next_heartbeat_at_{};       // the earliest
  std::map<TxnId, Tally> recovered_;  // decisions of earlier boots, with their acknowledgements
};

}  // namespace kv::two_phase
