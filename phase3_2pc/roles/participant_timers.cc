// The participant's timers: when an uncertain participant asks for the decision, and how often.
#include <algorithm>

#include "phase3_2pc/participant.h"
#include "phase3_2pc/replica/notes.h"

namespace kv::two_phase {

/// Returns a transaction whose wait for the decision has timed out, or null.
Participant::Held* Participant::next_timeout(Instant now) {
  // The timer of a decided transaction is removed early, so that it causes no wake-up.
  while (!ask_dues_.empty() && (ask_dues_.front().at <= now || !holds(ask_dues_.front().txn))) {
    const AskDue due = ask_dues_.front();
    ask_dues_.pop_front();
    if (Held* const held = find(due.txn); held != nullptr && held->ask_at == due.at) {
      return held;
    }
  }
  return nullptr;
}

void Participant::expire_reads(Instant now, Effects& out) {
  reads_.resume(now, *state_, out);
  reads_.give_up(outbox_.slack().passed(now), out);
  if (now >= thaws_at_) {
    thaws_at_ = now + thaw_interval;
    state_->thaw_absent_keys(locks_);
  }
}

Instant Participant::wake_at() const {
  if (!deferred_changes_.granted.empty() || !deferred_changes_.died.empty()) {
    return Instant{};
  }
  const Instant ask = ask_dues_.empty() ? never : ask_dues_.front().at;
  return std::min({ask, reads_.resume_at(), outbox_.slack().extended(reads_.wake_at())});
}

void Participant::start_timer(Instant now, Held& held) {
  held.ask_at = now + options_.inquire_after;
  ask_dues_.push_back({held.ask_at, held.transaction.id});
}

void Participant::time_out_recovered(Instant now, Held& held) {
  recovered_revision_ = std::max(recovered_revision_, held.transaction.stamped.revision);
  held.since = held.ask_at = now;
  ask_dues_.push_back({now, held.transaction.id});
}

/// Returns whether this timeout sends an inquiry.
bool Participant::count_timeout(Instant now, Held& held, Effects& out) {
  // On a slow link, the decision can still be on its way.
  if (held.sent_at &&
      now - *held.sent_at < outbox_.slack().answer_delay() + options_.resend_after) {
    return false;
  }
  held.sent_at = now;
  // A live coordinator may wait for a vote over a slow link. If that participant were asked before
  // its Prepare has arrived, it would refuse the transaction (rule P7). So this timeout is not
  // counted, and only the coordinator is asked.
  const auto alive = alive_at_.find(held.transaction.id.coordinator);
  const bool is_live = alive != alive_at_.end() && now - alive->second < 2 * options_.inquire_after;
  if (held.timeouts == timeouts_before_doubt && is_live) {
    return true;
  }
  const unsigned earlier = held.timeouts++;
  held.asked_last = now;
  in_doubt_ += earlier == timeouts_before_doubt ? 1 : 0;
  // The first timeout in doubt is logged, and then every eighth one.
  const bool is_eighth = earlier % inquiry_backoff == timeouts_before_doubt;
  if (is_eighth) {
    log_in_doubt(out, options_.log_level, held.transaction, held.claim.keys.front(),
                 now - held.since);
  }
  // After 8 inquiries, send only every eighth one.
  return earlier <= inquiry_backoff || is_eighth;
}

void Participant::on_header(NodeId from, const Header& header) {
  if (!coordinators_.on_header(from, header)) {
    return;
  }
  for (const TxnId& txn : held_of({from})) {
    if (Held& held = *held_.at(txn); held.is_uncertain()) {
      held.ask_at = Instant{};
      held.sent_at.reset();
      ask_dues_.push_front({held.ask_at, txn});  // the node that can answer is back
    }
  }
}

Duration Participant::oldest_doubt() const {
  Duration oldest{};
  for (const auto& [txn, held] : held_) {
    if (held->has_silent_coordinator()) {
      oldest = std::max(oldest, held->asked_last - held->since);
    }
  }
  return oldest;
}

}  // namespace kv::two_phase
