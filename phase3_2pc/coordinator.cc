#include "phase3_2pc/coordinator.h"

#include <algorithm>
#include <utility>

#include "common/core/check.h"
#include "common/wire/fields.h"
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

// --- prepare -------------------------------------------------------------------------------------

const Transaction& Coordinator::begin(Instant now, Ticket ticket, Transaction&& transaction,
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

  // Presumed commit: record the transaction before any participant prepares it. Otherwise a crash
  // would make it unknown, and so committed.
  if (presumes_commit()) {
    outbox_.record(RecordKind::collecting, txn);
    outbox_.hold_prepares();
  }
  // Rule C1: send Prepare to all participants.
  if (!outbox_.peers().empty()) {
    outbox_.prepare(entry.transaction);
    resender_.schedule(now, txn.sequence);
  }
  close_if_all_voted(entry);  // a cluster of one needs no vote
  return entry.transaction;
}

// --- collect the votes ---------------------------------------------------------------------------

std::optional<Aborted> Coordinator::on_vote(Instant now, NodeId from, const Vote& vote,
                                            Effects& out) {
  Entry* entry = find(vote.txn);
  if (entry == nullptr || entry->state != State::voting) {
    if (vote.value == VoteValue::yes) {
      on_inquiry(from, vote.txn);  // the vote is late, and its sender waits for the decision
    }
    return std::nullopt;
  }
  // Rule C2: a single no aborts the transaction.
  if (vote.value != VoteValue::yes) {
    note_no_vote(out, options_.note_level, entry->transaction, from, vote.value);
    Aborted aborted = decide_abort(now, *entry, out);
    forget_finished();
    aborted.cause = Aborted::Cause::vote;
    aborted.peer = from;
    aborted.vote = vote.value;
    return aborted;
  }
  entry->votes.add(from, outbox_.peers());
  close_if_all_voted(*entry);
  note_vote(out, options_.note_level, entry->transaction, from, true,
            entry->state == State::voted ? now - entry->begun : Duration{});
  return std::nullopt;
}

void Coordinator::close_if_all_voted(Entry& entry) {
  // Rule C3: commit only if every participant has voted yes.
  if (entry.votes.has_all(outbox_.peers())) {
    entry.state = State::voted;
    voted_.push_back(entry.transaction.id.sequence);
  }
}

// --- record the decision -------------------------------------------------------------------------

void Coordinator::record_commits(Effects& out) {
  if (voted_.empty()) {
    return;
  }
  ++last_flush_;
  for (const std::uint64_t sequence : voted_) {
    decide_commit(*find({self_, boot_, sequence}), out);
  }
  voted_.clear();
  outbox_.tell_self_when_durable({boot_, last_flush_});  // arrives at on_durable()
}

void Coordinator::decide_commit(Entry& entry, Effects& out) {
  entry.state = State::persisting;
  entry.commit = true;
  --undecided_;
  // Rule C4: record the commit. The transaction is committed when this record is on disk.
  outbox_.record(RecordKind::decided, entry.transaction);
  // The keys stay locked until announce_commit(), so nobody reads the change before it is durable.
  participant_.apply_own(entry.ticket, entry.transaction);
  persisting_.push_back({last_flush_, entry.transaction.id.sequence});
  note_decision(out, options_.note_level, entry.transaction, true);
}

/// An abort needs no record, so it is announced at once. The caller calls forget_finished().
Aborted Coordinator::decide_abort(Instant now, Entry& entry, Effects& out) {
  check(entry.is_undecided());
  const TxnId txn = entry.transaction.id;
  --undecided_;
  note_decision(out, options_.note_level, entry.transaction, false);
  witness_.decided(self_, txn, false);
  outbox_.abort(txn);
  participant_.release(now, entry.ticket, out);
  Aborted aborted{.ticket = entry.ticket,
                  .transaction = std::exchange(entry.transaction, {.id = txn}),
                  .prepare_sent_at = entry.attempts.sent_at};
  await_acks(now, entry);
  return aborted;
}

// --- announce ------------------------------------------------------------------------------------

std::optional<Ticket> Coordinator::on_durable(Instant now, const Durable& durable, Effects& out) {
  if (durable.boot != boot_) {
    return std::nullopt;  // an earlier boot of this role asked
  }
  boot_durable_ = true;
  // Rule C5: participants and clients hear of a commit only after its record is on disk.
  if (persisting_.empty() || persisting_.front().flush > durable.flush) {
    return std::nullopt;
  }
  Entry& entry = *find({self_, boot_, persisting_.front().sequence});
  persisting_.pop_front();
  const Ticket ticket = entry.ticket;
  announce_commit(now, entry, out);
  forget_finished();
  return ticket;
}

void Coordinator::announce_commit(Instant now, Entry& entry, Effects& out) {
  const TxnId txn = entry.transaction.id;
  witness_.committed(txn);
  witness_.decided(self_, txn, true);
  outbox_.commit(txn);
  participant_.release(now, entry.ticket, out);
  entry.transaction.parts = {};  // the participants have them
  await_acks(now, entry);
}

// --- collect the acknowledgements ----------------------------------------------------------------

void Coordinator::await_acks(Instant now, Entry& entry) {
  // The presumed decision needs no acknowledgement: rule C8 gives it to a participant that asks.
  if (entry.commit == presumes_commit() || outbox_.peers().empty()) {
    return finish(entry);
  }
  entry.state = State::announcing;
  entry.attempts.count = 0;
  resender_.schedule(now, entry.transaction.id.sequence);
}

void Coordinator::on_ack(NodeId from, const TxnId& txn) {
  const auto recovered = recovered_.find(txn);
  const bool is_recovered = recovered != recovered_.end();
  Entry* entry = find(txn);
  if (!is_recovered && (entry == nullptr || entry->state != State::announcing)) {
    return;
  }
  Tally& acks = is_recovered ? recovered->second : entry->acks;
  acks.add(from, outbox_.peers());
  // Rule C6: keep the decision until every participant has acknowledged it. Then record the end,
  // and forget the transaction. If that record is lost, the decision is only sent again.
  if (!acks.has_all(outbox_.peers())) {
    return;
  }
  outbox_.record_later(RecordKind::ended, txn);
  if (is_recovered) {
    recovered_.erase(recovered);
  } else {
    finish(*entry);
    forget_finished();
  }
}

void Coordinator::finish(Entry& entry) {
  entry.state = State::finished;
  if (entry.commit && !presumes_commit()) {
    witness_.ended(entry.transaction.id);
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

// --- lost messages and silent participants -------------------------------------------------------

std::optional<Aborted> Coordinator::tick(Instant now, Effects& out) {
  while (const auto sequence = resender_.next_due(now)) {
    Entry* entry = find({self_, boot_, *sequence});
    if (entry != nullptr && entry->state == State::voting) {
      if (auto aborted = abort_if_late(now, *entry, out)) {
        return aborted;
      }
      resender_.repeat_prepare(now, entry->transaction, entry->votes, entry->attempts,
                               participant_.locks().own_bytes());
      if (now >= next_heartbeat_at_) {
        next_heartbeat_at_ = now + options_.resend_after;
        owes_heartbeat_ = true;
      }
    } else if (entry != nullptr && entry->state == State::announcing) {
      resender_.repeat_decision(now, {entry->transaction.id, entry->commit}, entry->acks,
                                entry->attempts);
    }
  }
  resender_.repeat_recovered(now, recovered_, !presumes_commit());
  return std::nullopt;
}

std::optional<Aborted> Coordinator::abort_if_late(Instant now, Entry& entry, Effects& out) {
  // Rule C7: if a vote does not come in time, abort. Until it has recorded a commit, the
  // coordinator is free to do so.
  const Instant passed = outbox_.slack().passed(now);
  const bool timed_out = passed - entry.begun >= options_.vote_patience;
  if (!timed_out && passed < entry.deadline) {
    return std::nullopt;
  }
  const auto late = resender_.late_voter(now, entry.votes, entry.begun);
  if (!late) {
    return std::nullopt;
  }
  Aborted aborted = decide_abort(now, entry, out);
  forget_finished();
  aborted.cause = timed_out ? Aborted::Cause::vote_timeout : Aborted::Cause::deadline;
  aborted.peer = *late;
  return aborted;
}

std::vector<Aborted> Coordinator::abort_undecided(Instant now, Effects& out) {
  std::vector<Aborted> aborted;
  for (Entry& entry : entries_) {
    if (entry.is_undecided()) {
      aborted.push_back(decide_abort(now, entry, out));
    }
  }
  voted_.clear();
  forget_finished();
  return aborted;
}

Instant Coordinator::wake_at() const {
  return voted_.empty() ? resender_.wake_at(!recovered_.empty()) : Instant{};
}

void Coordinator::on_inquiry(NodeId from, const TxnId& txn) {
  if (txn.coordinator != self_ || txn.boot > boot_) {
    return;
  }
  const Entry* entry = find(txn);
  if (entry != nullptr && (entry->is_undecided() || entry->state == State::persisting)) {
    return;  // the decision will be announced
  }
  // Rule C8: a transaction that the coordinator has forgotten, or never recorded, has the presumed
  // decision. It keeps only the others, by rule C6.
  const bool is_kept =
      recovered_.contains(txn) || (entry != nullptr && entry->state == State::announcing);
  outbox_.decide(from, {txn, is_kept ? !presumes_commit() : presumes_commit()});
}

// --- recover -------------------------------------------------------------------------------------

void Coordinator::die() {
  entries_.clear();
  first_sequence_ = 1;
  undecided_ = 0;
  voted_.clear();
  persisting_.clear();
  last_flush_ = 0;
  recovered_.clear();
  resender_.clear();
  boot_ = 0;
  boot_durable_ = false;
}

/// Rule C9: after a crash, announce again each recorded decision that has no recorded end. A
/// transaction without a commit record is aborted.
void Coordinator::recover(RecordKind kind, ByteView body) {
  switch (kind) {
    case RecordKind::booted: {
      const auto booted = wire::decode<Booted>(body);
      check(booted.has_value());
      boot_ = std::max(boot_, booted->boot);
      return;
    }
    case RecordKind::collecting:  // presumed commit: it is aborted, unless a commit record follows
      for (const TxnId& txn : items_of<TxnId>(body)) {
        recovered_.try_emplace(txn);
      }
      return;
    case RecordKind::decided:
      for (const Transaction& transaction : items_of<Transaction>(body)) {
        recover_commit(transaction);
      }
      return;
    case RecordKind::ended:
      for (const TxnId& txn : items_of<TxnId>(body)) {
        recovered_.erase(txn);
      }
      return;
    case RecordKind::configured:  // see forget_all()
      recovered_.clear();
      return;
    default:
      return;  // for the participant
  }
}

void Coordinator::recover_commit(const Transaction& transaction) {
  see_clock(transaction.age.clock);
  witness_.committed(transaction.id);
  witness_.decided(self_, transaction.id, true);
  if (presumes_commit()) {
    recovered_.erase(transaction.id);
  } else {
    recovered_.try_emplace(transaction.id);
  }
}

/// Each start has a new boot number, so a vote from before the crash fits no new transaction.
void Coordinator::start(Instant now, std::uint64_t boot_above) {
  boot_ = std::max(boot_, boot_above) + 1;
  boot_durable_ = false;
  outbox_.record_booted(boot_);
  outbox_.tell_self_when_durable({boot_, 0});
  if (outbox_.peers().empty()) {
    recovered_.clear();  // no member needs to be told
  }
  resender_.start(now);
}

/// The coordinator's part of a snapshot: what recover() would find in the records so far.
struct Coordinator::Head {
  std::uint64_t boot = 0;
  std::uint64_t clock = 0;
  std::vector<TxnId> unacknowledged;

  static void fields(auto& self, auto& visit) {
    visit("boot", self.boot);
    visit("clock", self.clock);
    visit("telling", self.unacknowledged);
  }
};

void Coordinator::encode_head(Bytes& head) const {
  Head saved{.boot = boot_, .clock = clock_, .unacknowledged = {}};
  for (const auto& [txn, acks] : recovered_) {
    saved.unacknowledged.push_back(txn);
  }
  for (const Entry& entry : entries_) {
    // Presumed abort: keep what was decided until all know it. Presumed commit: keep what was begun
    // until it is decided, or until all know that it was aborted.
    if (entry.state != State::finished && entry.commit != presumes_commit()) {
      saved.unacknowledged.push_back(entry.transaction.id);
    }
  }
  wire::encode_to(saved, head);
}

bool Coordinator::restore_head(ByteView head) {
  const auto saved = wire::decode<Head>(head);
  if (!saved) {
    return false;
  }
  boot_ = saved->boot;
  see_clock(saved->clock);
  for (const TxnId& txn : saved->unacknowledged) {
    recovered_.try_emplace(txn);
    if (!presumes_commit()) {
      witness_.committed(txn);
    }
  }
  return true;
}

// --- its state -----------------------------------------------------------------------------------

bool Coordinator::has_entry(const TxnId& txn) const {
  return txn.boot == boot_ && txn.sequence >= first_sequence_ && txn.sequence < next_sequence();
}

Coordinator::Entry* Coordinator::find(const TxnId& txn) {
  return has_entry(txn) ? &entries_[txn.sequence - first_sequence_] : nullptr;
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
