#include "phase3_2pc/participant.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/core/check.h"
#include "common/kv/execute.h"
#include "common/kv/views/store_view.h"
#include "phase3_2pc/replica/notes.h"

namespace kv::two_phase {
namespace {

constexpr unsigned asks_before_doubt = 1;
/// An overtaken transaction comes again within this time, or not at all.
constexpr Duration thaw_interval = std::chrono::seconds{2};

bool has_message(const Transaction& transaction) {
  ChangeView event;
  for (ByteView rest = transaction.stamped.events; read_change(rest, event);) {
    if (event.kind == ChangeKind::message) {
      return true;
    }
  }
  return false;
}

}  // namespace

Participant::Participant(NodeId self, const TwoPhaseOptions& options, Forwards& forwards,
                         Outbox& outbox)
    : self_(self),
      options_(options),
      forwards_(forwards),
      outbox_(outbox),
      witness_(options.witness),
      state_(std::make_unique<CommittedState>(options.outcomes, options.hash_seed)),
      locks_(options.conflict, options.open_bytes_max),
      own_(self, locks_, witness_),
      reads_(options) {}

// --- votes ---------------------------------------------------------------------------------------

void Participant::on_prepare(Instant now, Transaction&& transaction, Effects& out) {
  const TxnId txn = transaction.id;
  check(txn.coordinator != self_);
  if (const auto found = held_.find(txn); found != held_.end()) {
    if (found->second->claim.prepared) {
      vote(txn, VoteValue::yes);  // the vote was lost, or the Prepare came twice
    }
    return;
  }
  if (const auto tombstone = coordinators_.tombstone_of(txn)) {
    if (*tombstone == VoteValue::refused) {
      vote(txn, VoteValue::refused);
    }
    return;  // a Prepare that is repeated after its Decide would lock the keys forever
  }
  if (coordinators_.is_finished(txn) || transaction.parts.empty()) {
    return;
  }
  if (members_changing_) {
    return vote(txn, VoteValue::busy);
  }
  auto held = std::make_unique<Held>(std::move(transaction));
  held->since = now;
  LockTable::Turned turned;
  const LockTable::Verdict verdict = locks_.take(held->claim, turned);
  if (verdict == LockTable::Verdict::dies) {
    return vote(txn, VoteValue::busy);  // rule P1: it can't get the locks, so it votes no
  }
  Held& kept = *held_.emplace(txn, std::move(held)).first->second;
  if (verdict == LockTable::Verdict::granted) {
    promise(now, kept, out);
  }
  settle(now, turned, out);
}

/// It has its keys. Unless the coordinator has aborted by now, both replicas hold the locks, so the
/// values must be the same.
void Participant::promise(Instant now, Held& held, Effects& out) {
  const TxnId txn = held.transaction.id;
  // Rule P1: a participant that can't commit votes no. It aborts at once, and needs no record.
  if (has_diverged(held.transaction)) {
    vote(txn, VoteValue::diverged);  // the coordinator knows whether this is a real difference
    return drop(now, txn, out);
  }
  if (!has_room_ || members_changing_) {
    vote(txn, members_changing_ ? VoteValue::busy : VoteValue::no_room);
    return drop(now, txn, out);
  }
  if (is_overtaken(held.transaction)) {
    thaws_at_ = now + thaw_interval;
    vote(txn, VoteValue::busy);
    return drop(now, txn, out);
  }
  if (!forwards_.promise(held.transaction.asker)) {
    vote(txn, VoteValue::withdrawn);
    return drop(now, txn, out);
  }
  // Rule P2: record everything that a commit needs, then vote yes. The Outbox sends votes only
  // after the records are on disk.
  held.claim.prepared = true;
  held.number = ++last_promised_;
  ++prepared_;
  state_->see(held.transaction);
  outbox_.record(RecordKind::prepared, held.transaction);
  vote(txn, VoteValue::yes);
  plan_ask(now, held);
  note_prepared(out, options_.note_level, held.transaction);
}

bool Participant::has_diverged(const Transaction& transaction) const {
  return std::ranges::any_of(transaction.parts, [this](const Part& part) {
    return state_->print_of(part.key) != part.before;
  });
}

/// Whether a client may have read an absent key here with a revision that this change would not
/// raise. A crash can lose the commit of an erasure, so then its promise counts.
bool Participant::is_overtaken(const Transaction& transaction) {
  const auto is_old = [this](const Part& part) {
    return part.revision <= recovered_revision_ && changes_absent_key(part);
  };
  const auto is_recovered = [](const auto& each) {
    return each.second->claim.prepared && each.second->number == 0;
  };
  if (std::ranges::any_of(transaction.parts, is_old) && std::ranges::any_of(held_, is_recovered)) {
    return true;
  }
  return !state_->freeze_absent_keys(transaction.parts, locks_);
}

// --- decisions -----------------------------------------------------------------------------------

void Participant::on_decision(Instant now, const Decision& decision, Effects& out) {
  const TxnId txn = decision.txn;
  const auto found = held_.find(txn);
  if (found == held_.end()) {
    decide_unheld(decision);
  } else if (found->second->claim.prepared) {
    // Rule P3: do what the coordinator has decided. The keys stay locked until then.
    decide(now, *found->second, decision.commit, out);
  } else if (!decision.commit) {
    drop(now, txn, out);
    decide_unheld(decision);
  } else {
    return;  // impossible without this vote: the sender is wrong
  }
  if (decision.for_certain) {  // on a full disk too: the journal's reserve has room for it
    outbox_.record(RecordKind::refused, txn);
  }
  // Rule P4: acknowledge a decision that is not the presumed one, also a repeated one. The Outbox
  // sends acknowledgements only after the records are on disk.
  if (decision.commit != presumes_commit() || decision.for_certain) {
    outbox_.ack(txn.coordinator, txn);  // so that the coordinator can forget it
  }
}

void Participant::decide(Instant now, Held& held, bool commit, Effects& out) {
  const TxnId txn = held.transaction.id;
  // If this record is lost, the transaction is in doubt again, and the decision will come again.
  outbox_.record_later(commit ? RecordKind::committed : RecordKind::aborted, txn);
  if (commit) {
    state_->apply(held.transaction);
  }
  coordinators_.bury(txn, commit);
  witness_.decided(self_, txn, commit);
  if (held.transaction.asker.node == self_) {
    forwards_.on_outcome(held.transaction.asker, commit, held.transaction.reply(), out);
  }
  note_outcome(out, options_.note_level, held.transaction, commit, now - held.since);
  drop(now, txn, out);
}

/// A commit was executed before. An abort may have overtaken its Prepare.
void Participant::decide_unheld(const Decision& decision) {
  const TxnId& txn = decision.txn;
  if (decision.commit || coordinators_.tombstone_of(txn) || coordinators_.is_before_mark(txn)) {
    return;
  }
  if (presumes_commit()) {
    // The abort is not repeated, and without a record the transaction would count as committed. The
    // record is needed even if the coordinator has restarted, since this replica may not know that
    // after its own restart.
    outbox_.record(RecordKind::aborted, txn);
  } else if (coordinators_.is_finished(txn)) {
    return;
  }
  coordinators_.bury(txn, false);
}

// --- in doubt ------------------------------------------------------------------------------------

void Participant::ask_who_is_due(Instant now, Effects& out) {
  // The timer of a decided transaction goes early, so that it wakes nobody.
  while (!ask_dues_.empty() && (ask_dues_.front().at <= now || !holds(ask_dues_.front().txn))) {
    const AskDue due = ask_dues_.front();
    ask_dues_.pop_front();
    const auto held = held_.find(due.txn);
    if (held != held_.end() && held->second->ask_at == due.at && ask(now, *held->second, out)) {
      plan_ask(now, *held->second);
    }
  }
}

void Participant::plan_ask(Instant now, Held& held) {
  held.ask_at = now + options_.inquire_after;
  ask_dues_.push_back({held.ask_at, held.transaction.id});
}

/// Rule P5: after a yes, never decide alone. Ask the coordinator, for as long as it takes.
///
/// False if no more questions are needed.
bool Participant::ask(Instant now, Held& held, Effects& out) {
  const TxnId txn = held.transaction.id;
  if (coordinators_.is_before_mark(txn)) {
    // All necessary acknowledgements were given, and not by this replica. So it is the presumed
    // decision.
    decide(now, held, presumes_commit(), out);
    return false;
  }
  // A coordinator that is heard may wait for a vote over a slow link. If that participant were
  // asked before its Prepare has arrived, it would refuse the transaction (rule P7).
  if (held.asked == asks_before_doubt && !is_silent(now, txn.coordinator)) {
    outbox_.inquire(txn.coordinator, txn);
    return true;
  }
  const unsigned asked = held.asked++;
  held.asked_last = now;
  if (asked > 8 && asked % 8 != asks_before_doubt) {
    return true;  // less and less often
  }
  outbox_.inquire(txn.coordinator, txn);
  if (asked < asks_before_doubt) {
    return true;
  }
  // Rule P6: if the coordinator is silent, ask the other participants too. If all of them have
  // voted yes, the transaction blocks until the coordinator is back.
  for (const NodeId peer : outbox_.peers()) {
    if (peer != txn.coordinator) {
      outbox_.inquire(peer, txn);
    }
  }
  in_doubt_ += asked == asks_before_doubt ? 1 : 0;
  if (asked % 8 == asks_before_doubt) {
    note_in_doubt(out, options_.note_level, held.transaction, held.claim.keys.front(),
                  now - held.since);
  }
  return true;
}

bool Participant::is_silent(Instant now, NodeId coordinator) const {
  const auto alive = alive_at_.find(coordinator);
  return alive == alive_at_.end() || now - alive->second >= 2 * options_.inquire_after;
}

/// A participant promised this transaction and does not know the decision.
void Participant::on_inquiry(Instant now, NodeId from, const TxnId& txn, Effects& out) {
  check(txn.coordinator != self_);
  const auto found = held_.find(txn);
  if (found != held_.end() && found->second->claim.prepared) {
    return;  // this replica does not know it either
  }
  // Rule P7: a participant that knows the decision tells it. One that has not voted may still
  // abort, so it refuses the transaction and answers abort.
  if (const auto tombstone = coordinators_.tombstone_of(txn)) {
    return outbox_.decide(from, {txn, *tombstone == VoteValue::yes});
  }
  if (coordinators_.is_before_mark(txn)) {
    // All necessary acknowledgements were given, also by the asking replica. So it is the presumed
    // decision.
    return outbox_.decide(from, {txn, presumes_commit()});
  }
  if (found != held_.end()) {
    drop(now, txn, out);
  }
  // It must be on disk before any replica relies on it. This is not a decision yet: if a crash
  // loses the record, no replica has heard of it. The replica that receives it informs the witness.
  outbox_.record(RecordKind::refused, txn);
  coordinators_.bury(txn, false);
  vote(txn, VoteValue::refused);
  outbox_.decide(from, {txn, false});
}

void Participant::on_header(NodeId from, const Header& header) {
  if (!coordinators_.on_header(from, header)) {
    return;
  }
  for (const TxnId& txn : held_of({from})) {
    if (Held& held = *held_.at(txn); held.claim.prepared) {
      held.ask_at = Instant{};
      ask_dues_.push_front({held.ask_at, txn});  // the node that can answer is back
    }
  }
}

Duration Participant::oldest_doubt() const {
  Duration oldest{};
  for (const auto& [txn, held] : held_) {
    if (held->asked > asks_before_doubt) {
      oldest = std::max(oldest, held->asked_last - held->since);
    }
  }
  return oldest;
}

// --- keys pass from one transaction to the next --------------------------------------------------

/// Other claims got their keys, or had to die.
void Participant::settle(Instant now, LockTable::Turned& turned, Effects& out) {
  for (const Claim* claim : turned.died) {
    const TxnId txn = claim->txn;
    vote(txn, VoteValue::busy);
    held_.erase(txn);
  }
  for (const Claim* claim : turned.granted) {
    if (claim->own()) {
      own_.on_granted(claim->ticket);
    } else if (const auto held = held_.find(claim->txn); held != held_.end()) {
      promise(now, *held->second, out);
    }
  }
  turned.died.clear();
  turned.granted.clear();
}

/// Releases a transaction that was not promised, or is decided.
void Participant::drop(Instant now, const TxnId& txn, Effects& out) {
  const auto found = held_.find(txn);
  check(found != held_.end());
  const std::unique_ptr<Held> held = std::move(found->second);
  held_.erase(found);
  if (held->claim.prepared) {
    --prepared_;
    in_doubt_ -= held->asked > asks_before_doubt ? 1 : 0;
    for (const std::string& key : held->claim.keys) {
      reads_.serve_key(key, *state_, out);
    }
    if (held->claim.is_wide()) {
      reads_.serve_all_keys(*state_, out);
    }
    reads_.serve_scans(held->number, *state_, out);
  }
  LockTable::Turned turned;
  locks_.release(held->claim, turned);
  witness_.touched(self_, held->claim.keys);
  settle(now, turned, out);
}

// --- while the members change --------------------------------------------------------------------

void Participant::hold_still(Instant now, bool still, Effects& out) {
  if (std::exchange(members_changing_, still) || !still) {
    return;
  }
  std::vector<TxnId> waiting;
  for (const auto& [txn, held] : held_) {
    if (!held->claim.prepared) {
      waiting.push_back(txn);
    }
  }
  std::ranges::sort(waiting);
  for (const TxnId& txn : waiting) {
    if (held_.contains(txn)) {  // it may have been refused together with another one
      vote(txn, VoteValue::busy);
      drop(now, txn, out);
    }
  }
}

std::optional<std::vector<TxnId>> Participant::promised_to(
    const std::vector<DeadMember>& dead) const {
  std::vector<NodeId> nodes;
  std::ranges::transform(dead, std::back_inserter(nodes), &DeadMember::node);
  std::vector<TxnId> promised = held_of(nodes);
  const bool tells_all = std::ranges::all_of(promised, [this](const TxnId& txn) {
    return held_.at(txn)->claim.prepared && !coordinators_.is_before_mark(txn);
  });
  return tells_all && promised.size() == held_.size() ? std::optional{std::move(promised)}
                                                      : std::nullopt;
}

std::vector<TxnId> Participant::held_of(const std::vector<NodeId>& coordinators) const {
  std::vector<TxnId> held_of_them;
  for (const auto& [txn, held] : held_) {
    if (std::ranges::find(coordinators, txn.coordinator) != coordinators.end()) {
      held_of_them.push_back(txn);
    }
  }
  std::ranges::sort(held_of_them);
  return held_of_them;
}

void Participant::settle_left(Instant now, const std::vector<NodeId>& left, Effects& out) {
  for (const TxnId& txn : held_of(left)) {
    witness_.inherited(txn, left);
    decide(now, *held_.at(txn), true, out);
  }
  coordinators_.forget(left);
}

// --- this node's coordinator ---------------------------------------------------------------------

LockTable::Verdict Participant::claim(Instant now, Ticket ticket, Age age, const Command& command,
                                      Effects& out) {
  LockTable::Turned turned;
  const LockTable::Verdict verdict = own_.take(ticket, age, command, turned);
  settle(now, turned, out);
  return verdict;
}

void Participant::release(Instant now, Ticket ticket, Effects& out) {
  LockTable::Turned turned;
  own_.release(ticket, turned);
  settle(now, turned, out);
}

void Participant::apply_own(Ticket ticket, const Transaction& transaction) {
  own_.on_decided(ticket, transaction.id);
  state_->apply(transaction);
  witness_.touched(self_, transaction);
}

// --- reads ---------------------------------------------------------------------------------------

bool Participant::must_lock(const Command& view) const {
  return prepared_ > 0 && std::ranges::any_of(owners_of(view), [this](const std::string& key) {
           return key.empty() || locks_.prepared(key);
         });
}

void Participant::read(Instant now, RequestId id, const Command& command, Effects& out) {
  bool has_place = true;
  bool awaits_message = false;
  if (command.verb == Verb::get && command.key == message_barrier_key) {
    take_changes(out);
    // A promised message may be committed and answered elsewhere. Other transactions don't matter.
    for (const auto& [txn, held] : held_) {
      const bool is_promised = held->claim.prepared && has_message(held->transaction);
      if (is_promised && held->asked > asks_before_doubt) {
        return out.answers.push_back({id, {Status::conflict, {}, "a message is in doubt"}});
      }
      awaits_message = awaits_message || is_promised;
    }
  }
  if (!awaits_message && command.verb == Verb::get &&
      locks_.prepared(item_key(0, command.key, key_buffer_))) {
    has_place = reads_.add_get(now, id, command);
  } else if (awaits_message || (command.verb == Verb::scan && prepared_ > 0)) {
    has_place = reads_.add_scan(now, id, command, prepared_, last_promised_);
  } else {
    state_->read(command, out.answers.emplace_back(Answer{id, {}}).reply);
    mark_undecided(out.answers.back().reply);
  }
  if (!has_place) {
    out.answers.push_back({id, {Status::unavailable, {}, "too many reads wait"}});
  }
}

CommittedState::Plan Participant::plan(const Command& command) {
  CommittedState::Plan plan = state_->plan(command);
  check(state_->freeze_absent_keys(plan.parts, locks_));  // a plan is above all that it has seen
  mark_undecided(plan.reply);
  return plan;
}

/// A script chooses its keys while it runs. So its view must know which keys no GET could read now.
void Participant::mark_undecided(const Reply& reply) const {
  if (!reply.view) {
    return;
  }
  std::vector<std::string> keys;
  for (const auto& [txn, held] : held_) {
    if (held->claim.prepared) {
      keys.insert(keys.end(), held->claim.keys.begin(), held->claim.keys.end());
    }
  }
  reply.view->set_undecided(std::move(keys));
}

// --- time ----------------------------------------------------------------------------------------

void Participant::catch_up(Instant now, Effects& out) {
  if (!turned_.granted.empty() || !turned_.died.empty()) {
    settle(now, turned_, out);
  }
}

void Participant::tick(Instant now, Effects& out) {
  ask_who_is_due(now, out);
  reads_.give_up(outbox_.slack().passed(now), out);
  if (now >= thaws_at_) {
    thaws_at_ = now + thaw_interval;
    state_->thaw_absent_keys(locks_);
  }
}

Instant Participant::wake_at() const {
  if (!turned_.granted.empty() || !turned_.died.empty()) {
    return Instant{};
  }
  const Instant ask = ask_dues_.empty() ? never : ask_dues_.front().at;
  return std::min(ask, outbox_.slack().extended(reads_.wake_at()));
}

void Participant::check_invariants() const {
  locks_.check_invariants();
  std::size_t prepared = 0;
  for (const auto& [txn, held] : held_) {
    prepared += held->claim.prepared ? 1 : 0;
    check(held->claim.holds || !held->claim.prepared);
    check(!coordinators_.tombstone_of(txn));
  }
  check(prepared == prepared_);
}

}  // namespace kv::two_phase
