#include "phase3_2pc/participant.h"

#include <algorithm>

#include "common/core/check.h"
#include "phase3_2pc/notes.h"

namespace kv::two_phase {
namespace {

constexpr unsigned asks_before_doubt = 1;

bool presumes_commit(const TwoPhaseOptions& options) {
  return options.presumed == Presumed::commit;
}

}  // namespace

Participant::Participant(NodeId self, const TwoPhaseOptions& options, Forwards& forwards,
                         Outbox& outbox)
    : self_(self),
      options_(options),
      forwards_(forwards),
      outbox_(outbox),
      state_(std::make_unique<CommittedState>(options.outcomes, options.hash_seed)),
      locks_(options.conflict, options.open_bytes_max),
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
  if (const VoteValue* tombstone = tombstone_of(txn)) {
    if (*tombstone == VoteValue::refused) {
      vote(txn, VoteValue::refused);
    }
    return;  // a Prepare that is repeated after its Decide would lock the keys forever
  }
  if (is_finished(txn) || transaction.parts.empty()) {
    return;
  }
  if (still_) {
    return vote(txn, VoteValue::busy);
  }
  auto held = std::make_unique<Held>();
  held->claim = {.keys = keys_of(transaction), .age = transaction.age, .txn = txn};
  held->transaction = std::move(transaction);
  held->since = now;
  LockTable::Turned turned;
  const LockTable::Verdict verdict = locks_.take(held->claim, turned);
  if (verdict == LockTable::Verdict::dies) {
    return vote(txn, VoteValue::busy);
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
  if (has_diverged(held.transaction)) {
    vote(txn, VoteValue::diverged);  // the coordinator knows whether this is a real difference
    return drop(now, txn, out);
  }
  if (!has_room_ || still_) {
    vote(txn, still_ ? VoteValue::busy : VoteValue::no_room);
    return drop(now, txn, out);
  }
  if (!forwards_.promise(held.transaction.asker)) {
    vote(txn, VoteValue::withdrawn);
    return drop(now, txn, out);
  }
  held.claim.prepared = true;
  held.number = ++last_promised_;
  ++prepared_;
  state_->see(held.transaction);
  outbox_.record(RecordKind::prepared, held.transaction);
  vote(txn, VoteValue::yes);
  plan_ask(now, held);
  note(out, options_.note_level, Level::debug, participant_role, "prepare",
       [&](wire::LogFields& fields) {
         add_op(fields, held.transaction.origin);
         add_txn(fields, txn);
       });
}

bool Participant::has_diverged(const Transaction& transaction) const {
  return std::ranges::any_of(transaction.parts, [this](const Part& part) {
    return state_->print_of(part.key) != part.before;
  });
}

/// Other claims got their keys, or had to die.
void Participant::settle(Instant now, LockTable::Turned& turned, Effects& out) {
  for (const Claim* claim : turned.died) {
    const TxnId txn = claim->txn;
    vote(txn, VoteValue::busy);
    held_.erase(txn);
  }
  for (const Claim* claim : turned.granted) {
    if (claim->own()) {
      granted_.push_back(claim->ticket);
    } else if (const auto held = held_.find(claim->txn); held != held_.end()) {
      promise(now, *held->second, out);
    }
  }
  turned = {};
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
  touch(held->claim.keys);
  settle(now, turned, out);
}

// --- decisions -----------------------------------------------------------------------------------

void Participant::on_decision(Instant now, const Decision& decision, Effects& out) {
  const TxnId txn = decision.txn;
  const auto found = held_.find(txn);
  if (found == held_.end()) {
    decide_unheld(decision);
  } else if (found->second->claim.prepared) {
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
  if (decision.commit != presumes_commit(options_) || decision.for_certain) {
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
  bury(txn, commit);
  tell_decided(txn, commit);
  forwards_.on_outcome(held.transaction.asker, commit, held.transaction.reply(), out);
  const Duration in_doubt = now - held.since;
  note(out, options_.note_level, level_of_wait(in_doubt), participant_role,
       commit ? "commit" : "abort", [&](wire::LogFields& fields) {
         add_op(fields, held.transaction.origin);
         add_txn(fields, txn);
         if (in_doubt >= slow_wait_least) {
           fields.add("key", held.transaction.parts.front().key)
               .add("in_doubt_us", in_doubt.count());
         }
       });
  drop(now, txn, out);
}

/// A commit was executed before. An abort may have overtaken its Prepare.
void Participant::decide_unheld(const Decision& decision) {
  const TxnId& txn = decision.txn;
  if (decision.commit || tombstone_of(txn) != nullptr || is_before_mark(txn)) {
    return;
  }
  if (presumes_commit(options_)) {
    // The abort is not repeated, and without a record the transaction would count as committed. The
    // record is needed even if the coordinator has restarted, since this replica may not know that
    // after its own restart.
    outbox_.record(RecordKind::aborted, txn);
  } else if (is_finished(txn)) {
    return;
  }
  bury(txn, false);
}

void Participant::bury(const TxnId& txn, bool committed) {
  coordinators_[txn.coordinator].tombstones[txn] = committed ? VoteValue::yes : VoteValue::refused;
}

const VoteValue* Participant::tombstone_of(const TxnId& txn) const {
  const auto seen = coordinators_.find(txn.coordinator);
  if (seen == coordinators_.end()) {
    return nullptr;
  }
  const auto found = seen->second.tombstones.find(txn);
  return found == seen->second.tombstones.end() ? nullptr : &found->second;
}

/// All members have acknowledged what needs an acknowledgement.
bool Participant::is_before_mark(const TxnId& txn) const {
  const auto seen = coordinators_.find(txn.coordinator);
  return seen != coordinators_.end() &&
         std::tie(txn.boot, txn.sequence) <
             std::tie(seen->second.mark_boot, seen->second.mark_sequence);
}

/// Finished, or from an earlier boot: no coordinator waits for a vote.
bool Participant::is_finished(const TxnId& txn) const {
  const auto seen = coordinators_.find(txn.coordinator);
  return (seen != coordinators_.end() && txn.boot < seen->second.boot) || is_before_mark(txn);
}

void Participant::on_header(NodeId from, const Header& header) {
  KnownCoordinator& seen = coordinators_[from];
  if (header.boot > seen.boot || header.mark_boot > seen.mark_boot) {
    seen.boot = std::max(seen.boot, header.boot);
    for (const auto& [txn, held] : held_) {
      if (txn.coordinator == from && held->claim.prepared) {
        held->ask_at = Instant{};
        ask_dues_.push_front({held->ask_at, txn});  // the node that can answer is back
      }
    }
  }
  const auto mark = std::tie(header.mark_boot, header.mark_sequence);
  if (mark > std::tie(seen.mark_boot, seen.mark_sequence)) {
    seen.mark_boot = header.mark_boot;
    seen.mark_sequence = header.mark_sequence;
    forget_before_mark(seen, from);
  }
}

void Participant::forget_before_mark(KnownCoordinator& seen, NodeId coordinator) {
  const TxnId mark{coordinator, seen.mark_boot, seen.mark_sequence};
  seen.tombstones.erase(seen.tombstones.begin(), seen.tombstones.lower_bound(mark));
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

std::size_t Participant::tombstones() const {
  std::size_t count = 0;
  for (const auto& [node, seen] : coordinators_) {
    count += seen.tombstones.size();
  }
  return count;
}

// --- in doubt ------------------------------------------------------------------------------------

/// A participant promised this transaction and does not know the decision.
void Participant::on_inquiry(Instant now, NodeId from, const TxnId& txn, Effects& out) {
  check(txn.coordinator != self_);
  const auto found = held_.find(txn);
  if (found != held_.end() && found->second->claim.prepared) {
    return;  // this replica does not know it either
  }
  const VoteValue* tombstone = tombstone_of(txn);
  if (tombstone != nullptr) {
    return outbox_.decide(from, {txn, *tombstone == VoteValue::yes});
  }
  if (is_before_mark(txn)) {
    // All necessary acknowledgements were given, also by the asking replica. So it is the presumed
    // decision.
    return outbox_.decide(from, {txn, presumes_commit(options_)});
  }
  if (found != held_.end()) {
    drop(now, txn, out);
  }
  // It must be on disk before any replica relies on it. This is not a decision yet: if a crash
  // loses the record, no replica has heard of it. The replica that receives it informs the witness.
  outbox_.record(RecordKind::refused, txn);
  bury(txn, false);
  vote(txn, VoteValue::refused);
  outbox_.decide(from, {txn, false});
}

void Participant::ask_who_is_due(Instant now, Effects& out) {
  while (!ask_dues_.empty() && ask_dues_.front().at <= now) {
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

/// False if no more questions are needed.
bool Participant::ask(Instant now, Held& held, Effects& out) {
  const TxnId txn = held.transaction.id;
  if (is_before_mark(txn)) {
    // All necessary acknowledgements were given, and not by this replica. So it is the presumed
    // decision.
    decide(now, held, presumes_commit(options_), out);
    return false;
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
  for (const NodeId peer : outbox_.peers()) {
    if (peer != txn.coordinator) {
      outbox_.inquire(peer, txn);
    }
  }
  in_doubt_ += asked == asks_before_doubt ? 1 : 0;
  if (asked % 8 != asks_before_doubt) {
    return true;
  }
  note(out, options_.note_level, Level::warn, participant_role, "in_doubt",
       [&](wire::LogFields& fields) {
         add_op(fields, held.transaction.origin);
         add_txn(fields, txn);
         fields.add("key", held.claim.keys.front());
         fields.add("age_us", (now - held.since).count());
       });
  return true;
}

// --- while the members change --------------------------------------------------------------------

void Participant::hold_still(Instant now, bool still, Effects& out) {
  if (std::exchange(still_, still) || !still) {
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

std::uint64_t Participant::boot_of(NodeId node) const {
  const auto seen = coordinators_.find(node);
  return seen == coordinators_.end() ? 0 : seen->second.boot;
}

std::optional<std::vector<TxnId>> Participant::promised_to(
    const std::vector<DeadMember>& dead) const {
  std::vector<NodeId> nodes;
  std::ranges::transform(dead, std::back_inserter(nodes), &DeadMember::node);
  std::vector<TxnId> promised = held_of(nodes);
  const bool tells_all = std::ranges::all_of(promised, [this](const TxnId& txn) {
    return held_.at(txn)->claim.prepared && !is_before_mark(txn);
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
    if (options_.witness != nullptr) {
      options_.witness->inherited(txn, left);
    }
    decide(now, *held_.at(txn), true, out);
  }
  for (const NodeId node : left) {
    coordinators_.erase(node);
  }
}

// --- this node's coordinator ---------------------------------------------------------------------

LockTable::Verdict Participant::claim(Instant now, std::uint64_t ticket, Age age,
                                      const Command& command, Effects& out) {
  auto claim = std::make_unique<Claim>();
  *claim = {.keys = keys_of(command),
            .age = age,
            .txn = {},
            .ticket = ticket,
            .bytes = value_bytes_of(command)};
  LockTable::Turned turned;
  const LockTable::Verdict verdict = locks_.take(*claim, turned);
  if (verdict != LockTable::Verdict::dies) {
    check(own_.emplace(ticket, std::move(claim)).second);
  }
  settle(now, turned, out);
  return verdict;
}

void Participant::release(Instant now, std::uint64_t ticket, Effects& out) {
  const auto found = own_.find(ticket);
  if (found == own_.end()) {
    return;  // it belonged to an earlier boot
  }
  const std::unique_ptr<Claim> claim = std::move(found->second);
  own_.erase(found);
  decided_.erase(ticket);
  std::erase(granted_, ticket);
  LockTable::Turned turned;
  locks_.release(*claim, turned);
  touch(claim->keys);
  settle(now, turned, out);
}

void Participant::apply_own(std::uint64_t ticket, const Transaction& transaction) {
  decided_.emplace(ticket, transaction.id);
  state_->apply(transaction);
  touch(keys_of(transaction));
}

void Participant::release_undecided() {
  for (auto each = own_.begin(); each != own_.end(); ++each) {
    if (!decided_.contains(each->first)) {
      locks_.release(*each->second, turned_);
      touch(each->second->keys);
    }
  }
  std::erase_if(turned_.granted, [](const Claim* claim) { return claim->own(); });
  std::erase_if(own_, [this](const auto& each) { return !decided_.contains(each.first); });
  granted_.clear();
}

void Participant::release_decided() {
  for (const auto& [ticket, txn] : decided_) {
    const auto found = own_.find(ticket);
    check(found != own_.end());
    if (options_.witness != nullptr) {
      options_.witness->committed(txn);
    }
    locks_.release(*found->second, turned_);
    touch(found->second->keys);
    own_.erase(found);
  }
  decided_.clear();
}

// --- reads ---------------------------------------------------------------------------------------

bool Participant::must_lock(const Command& view) const {
  return prepared_ > 0 && std::ranges::any_of(keys_of(view), [this](const std::string& key) {
           return key.empty() || locks_.prepared(key);
         });
}

void Participant::read(Instant now, RequestId id, const Command& command, Effects& out) {
  bool has_place = true;
  if (command.verb == Verb::get && locks_.prepared(item_key(0, command.key, key_buffer_))) {
    has_place = reads_.add_get(now, id, command);
  } else if (command.verb == Verb::scan && prepared_ > 0) {
    has_place = reads_.add_scan(now, id, command, prepared_, last_promised_);
  } else {
    state_->read(command, out.answers.emplace_back(Answer{id, {}}).reply);
  }
  if (!has_place) {
    out.answers.push_back({id, {Status::unavailable, {}, "too many reads wait"}});
  }
}

// --- time ----------------------------------------------------------------------------------------

void Participant::catch_up(Instant now, Effects& out) {
  if (!turned_.granted.empty() || !turned_.died.empty()) {
    settle(now, turned_, out);
  }
}

void Participant::tick(Instant now, Effects& out) {
  ask_who_is_due(now, out);
  reads_.give_up(now, out);
}

Instant Participant::wake_at() const {
  if (!turned_.granted.empty() || !turned_.died.empty()) {
    return Instant{};
  }
  const Instant ask = ask_dues_.empty() ? never : ask_dues_.front().at;
  return std::min(ask, reads_.wake_at());
}

void Participant::tell_decided(const TxnId& txn, bool commit) const {
  if (options_.witness != nullptr) {
    options_.witness->decided(self_, txn, commit);
  }
}

void Participant::touch(const std::vector<std::string>& keys) const {
  if (options_.witness != nullptr) {
    for (const std::string& key : keys) {
      options_.witness->touched(self_, key);
    }
  }
}

void Participant::check_invariants() const {
  locks_.check_invariants();
  std::size_t prepared = 0;
  for (const auto& [txn, held] : held_) {
    prepared += held->claim.prepared ? 1 : 0;
    check(held->claim.holds || !held->claim.prepared);
    check(tombstone_of(txn) == nullptr);
  }
  check(prepared == prepared_);
}

}  // namespace kv::two_phase
