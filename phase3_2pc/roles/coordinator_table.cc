// The coordinator's table of transactions: how entries are added, found, timed and forgotten.
#include <algorithm>

#include "common/core/check.h"
#include "phase3_2pc/coordinator.h"
#include "phase3_2pc/replica/notes.h"

namespace kv::two_phase {

Coordinator::Coordinator(NodeId self, const TwoPhaseOptions& options, Participant& participant,
                         Outbox& outbox)
    : self_(self),
      options_(options),
      participant_(participant),
      outbox_(outbox),
      witness_(options.witness),
      resender_(options, outbox) {}

// --- entries come and go -------------------------------------------------------------------------

Coordinator::Entry& Coordinator::add_entry(Instant now, Ticket ticket, Transaction&& transaction,
                                           Instant deadline) {
  const TxnId txn{self_, boot_, next_sequence()};
  Entry& entry = entries_.emplace_back();
  entry.ticket = ticket;
  entry.begun = entry.attempts.sent_at = now;
  entry.deadline = deadline;
  entry.transaction = std::move(transaction);
  entry.transaction.id = txn;
  ++undecided_;
  witness_.begun(entry.transaction);
  return entry;
}

std::vector<Aborted> Coordinator::abort_undecided(Instant now, Effects& out) {
  std::vector<Aborted> aborted;
  for (std::uint64_t sequence = first_sequence_; sequence < next_sequence(); ++sequence) {
    if (Entry* entry = find({self_, boot_, sequence}); entry != nullptr && entry->is_undecided()) {
      aborted.push_back(decide_abort(now, *entry, {}, out));
    }
  }
  voted_.clear();
  forget_finished();
  return aborted;
}

/// Under presumed abort, recovery aborts an unknown transaction, so it needs no start-2PC record.
/// Under presumed commit, VOTE-REQ waits for the record. Without it, a crash would make the
/// transaction count as committed.
void Coordinator::record_start_if_needed(const TxnId& txn) {
  if (presumes_commit()) {
    outbox_.record(RecordKind::collecting, txn);
    outbox_.hold_prepares();
  }
}

/// The presumed decision is the answer about any unknown transaction, so the coordinator need not
/// keep it. Without participants it keeps no decision. After true, `entry` may be gone.
bool Coordinator::forget_if_presumed(Entry& entry) {
  const bool is_finished = !options_.needs_acks(entry.commit) || participants().empty();
  if (is_finished) {
    finish(entry);
  }
  forget_finished();
  return is_finished;
}

/// The end record tells recovery that no participant is uncertain. If a crash loses the record,
/// recovery only repeats the decision.
void Coordinator::forget(const TxnId& txn) {
  outbox_.record_later(RecordKind::ended, txn);
  if (recovered_.erase(txn) == 0) {
    finish(entry_at(txn.sequence));
    forget_finished();
  }
}

void Coordinator::finish(Entry& entry) {
  entry.state = State::finished;
  if (entry.commit && !presumes_commit()) {
    witness_.ended(entry.id());
  }
}

void Coordinator::forget_finished() {
  while (!entries_.empty() && entries_.front().state == State::finished) {
    entries_.pop_front();
    ++first_sequence_;
  }
  resender_.cancel_before(first_sequence_);
}

void Coordinator::forget_all() {
  check(is_quiet());
  first_sequence_ += entries_.size();
  entries_.clear();
  recovered_.clear();
  resender_.clear();
}

// --- timers --------------------------------------------------------------------------------------

void Coordinator::start_timer(Instant now, Entry& entry) {
  entry.attempts = {.count = 0, .sent_at = now};
  resender_.schedule(now, entry.id().sequence);
}

/// The heartbeat keeps the participants from asking each other: see take_heartbeat().
void Coordinator::repeat_prepare(Instant now, Entry& entry) {
  resender_.repeat_prepare(now, entry.transaction, entry.votes, entry.attempts,
                           participant_.locks().own_bytes());
  if (now >= next_heartbeat_at_) {
    next_heartbeat_at_ = now + options_.resend_after;
    owes_heartbeat_ = true;
  }
}

/// A slow link or a busy replica extends the timeout for votes.
std::optional<Coordinator::AbortReason> Coordinator::overdue_vote(Instant now, const Entry& entry) {
  const Instant passed = outbox_.slack().passed(now);
  const bool timed_out = passed - entry.begun >= options_.vote_timeout;
  if (!timed_out && passed < entry.deadline) {
    return std::nullopt;
  }
  const auto late = resender_.late_voter(now, entry.votes, entry.begun);
  if (!late) {
    return std::nullopt;
  }
  return AbortReason{timed_out ? Aborted::Cause::vote_timeout : Aborted::Cause::deadline, *late};
}

Instant Coordinator::wake_at() const {
  return voted_.empty() ? resender_.wake_at(!recovered_.empty()) : Instant{};
}

// --- reports -------------------------------------------------------------------------------------

/// The vote is not counted yet. The line of the last YES says how long all votes took.
void Coordinator::report_vote(Instant now, const Entry& entry, NodeId from, VoteValue vote,
                              Effects& out) const {
  if (vote != VoteValue::yes) {
    return log_no_vote(out, options_.log_level, entry.transaction, from, vote);
  }
  Tally votes = entry.votes;
  votes.add(from, participants());
  const Duration took = votes.has_all(participants()) ? now - entry.begun : Duration{};
  log_vote(out, options_.log_level, entry.transaction, from, true, took);
}

/// The entry gives up its changes, since the record and the participants have them.
void Coordinator::report_decided(Entry& entry, Effects& out) {
  --undecided_;
  log_decision(out, options_.log_level, entry.transaction, true);
  entry.transaction.parts = {};
}

void Coordinator::report_commit(const TxnId& txn) const {
  witness_.committed(txn);
  witness_.decided(self_, txn, true);
}

/// Moves the transaction into the result, for a retry or an answer. The entry keeps only its ID.
Aborted Coordinator::report_abort(Entry& entry, AbortReason reason, Effects& out) {
  --undecided_;
  log_decision(out, options_.log_level, entry.transaction, false);
  witness_.decided(self_, entry.id(), false);
  return {.ticket = entry.ticket,
          .transaction = std::exchange(entry.transaction, {.id = entry.id()}),
          .prepare_sent_at = entry.attempts.sent_at,
          .cause = reason.cause,
          .peer = reason.peer,
          .vote = reason.vote};
}

// --- look-ups ------------------------------------------------------------------------------------

bool Coordinator::has_entry(const TxnId& txn) const {
  return txn.boot == boot_ && txn.sequence >= first_sequence_ && txn.sequence < next_sequence();
}

Coordinator::Entry* Coordinator::find(const TxnId& txn) {
  return has_entry(txn) ? &entries_[txn.sequence - first_sequence_] : nullptr;
}

Tally* Coordinator::awaited_acks(const TxnId& txn) {
  if (const auto recovered = recovered_.find(txn); recovered != recovered_.end()) {
    return &recovered->second;
  }
  Entry* const entry = find(txn);
  return entry != nullptr && entry->state == State::announcing ? &entry->acks : nullptr;
}

/// The coordinator keeps only decisions that differ from the presumed one.
bool Coordinator::is_committed(const TxnId& txn) {
  return awaited_acks(txn) != nullptr ? !presumes_commit() : presumes_commit();
}

TxnId Coordinator::mark() const {
  return recovered_.empty() ? TxnId{self_, boot_, first_sequence_} : recovered_.begin()->first;
}

/// Votes mostly arrive in order, so the search begins with the newest transaction.
bool Coordinator::is_deciding_since(std::uint64_t sequence) const {
  for (auto entry = entries_.rbegin();
       entry != entries_.rend() && entry->transaction.id.sequence >= sequence; ++entry) {
    if (entry->is_undecided() || entry->state == State::persisting) {
      return true;
    }
  }
  return false;
}

bool Coordinator::is_committing(const TxnId& txn) const {
  return has_entry(txn) && entries_[txn.sequence - first_sequence_].state == State::persisting;
}

std::size_t Coordinator::unacknowledged() const {
  return recovered_.size() +
         static_cast<std::size_t>(std::ranges::count(entries_, State::announcing, &Entry::state));
}

void Coordinator::check_invariants() const {
  const auto count = [this](State state) {
    return static_cast<std::size_t>(std::ranges::count(entries_, state, &Entry::state));
  };
  check(count(State::voted) == voted_.size());
  check(count(State::voting) + voted_.size() == undecided_);
  check(count(State::persisting) == persisting_.size());
  check(entries_.empty() || entries_.front().state != State::finished);
}

}  // namespace kv::two_phase
