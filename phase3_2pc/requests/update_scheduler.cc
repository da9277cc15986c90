#include "phase3_2pc/requests/update_scheduler.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "common/core/check.h"
#include "common/kv/program.h"
#include "common/store/sessions.h"
#include "common/store/store.h"
#include "common/wire/fields.h"
#include "phase3_2pc/replica/notes.h"

namespace kv::two_phase {
namespace {

constexpr unsigned pause_doublings_max = 4;

/// The answer of a forwarded update travels with its transaction, to all replicas and their disks.
constexpr std::size_t forwarded_value_bytes_max = 16 * 1024;

}  // namespace

UpdateScheduler::UpdateScheduler(NodeId self, const TwoPhaseOptions& options, Others others)
    : self_(self),
      options_(options),
      coordinator_(others.coordinator),
      participant_(others.participant),
      peer_health_(others.peer_health),
      replies_(others.replies),
      outbox_(others.outbox),
      random_(options.seed),
      pending_(options, others.replies),
      gathering_(options.gather_for),
      budget_(options.turn_work_max) {}

// --- an update comes in --------------------------------------------------------------------------

void UpdateScheduler::submit(Instant now, const Asker& asker, const Command& command,
                             Effects& out) {
  if (const char* why = refusal_of(command); why != nullptr) {
    return replies_.send(asker, {Status::bad_request, {}, why}, out);
  }
  if (command.verb == Verb::batch && command.guards.empty() && command.writes.empty()) {
    return replies_.send(asker, {}, out);
  }
  if (!participant_lost_ && pending_.join(now, asker, command)) {
    return;
  }
  if (const auto why = refusal()) {
    return replies_.send(asker, {Status::unavailable, {}, std::string{*why}}, out);
  }
  lock_keys(now, pending_.add(now, asker, command, {coordinator_.next_clock(), self_}), out);
}

/// Why nothing new is accepted; nothing if it is.
std::optional<std::string_view> UpdateScheduler::refusal() const {
  if (participant_lost_) {
    return "the participant is down";
  }
  if (pending() >= options_.operations_max) {
    return "too many updates wait";
  }
  if (coordinator_.remembered() >= options_.transactions_max) {
    return "too many transactions are unfinished";
  }
  return std::nullopt;
}

void UpdateScheduler::lock_keys(Instant now, PendingUpdate& update, Effects& out) {
  switch (participant_.claim(now, update.ticket, update.age, update.command, out)) {
    case LockTable::Verdict::granted:
      ready_.push_back(update.ticket);
      return;
    case LockTable::Verdict::waits:
      return;  // begin_round() takes the update when it has its locks
    case LockTable::Verdict::dies:
      return pending_.answer(now, update, {Status::aborted, {}, "the key is another's"}, out);
  }
}

// --- its transaction begins ----------------------------------------------------------------------

void UpdateScheduler::flush(Instant now, Effects& out) {
  if (std::exchange(abandons_, false)) {
    abandon_all(now, out);
  }
  if (round_size_ > 0 && !coordinator_.is_deciding_since(round_first_)) {
    gathering_.done(now, std::exchange(round_size_, 0), pending());
  }
  if (may_begin() && now >= next_round_at()) {
    begin_round(now, out);
  }
}

bool UpdateScheduler::may_begin() const {
  return coordinator_.is_ready() && !members_changing_ && !abandons_ &&
         (!ready_.empty() || participant_.has_granted());
}

Instant UpdateScheduler::next_round_at() const {
  // The shared round can't end while one of its transactions waits for an update of the next one.
  if (shares_rounds_ && participant_.waiting() == 0) {
    return never;
  }
  // Updates that wait for a lock count too: their clients will send nothing more.
  return gathering_.due(Instant{}, pending());
}

void UpdateScheduler::begin_round(Instant now, Effects& out) {
  const std::uint64_t first = coordinator_.next_sequence();
  while (may_begin() && budget_.has_left()) {
    if (ready_.empty()) {
      std::ranges::copy(participant_.take_granted(), std::back_inserter(ready_));
    }
    const Ticket ticket = ready_.front();
    ready_.pop_front();
    if (PendingUpdate* update = pending_.find(ticket)) {
      const std::uint64_t work = participant_.state().command_work();
      begin(now, *update, out);
      budget_.spend(now, participant_.state().command_work() - work);
    } else {
      participant_.release(now, ticket, out);
    }
  }
  if (coordinator_.next_sequence() > first) {
    round_first_ = first;
    round_size_ = coordinator_.next_sequence() - first;
    gathering_.left(now);
  }
}

/// The update has its locks here, so its result is decided now.
void UpdateScheduler::begin(Instant now, PendingUpdate& update, Effects& out) {
  CommittedState::Plan plan = participant_.plan(update.command);
  if (plan.is_repetition) {
    log_repetition(out, options_.log_level, update.command.origin);
  }
  if (auto reply = reply_without_transaction(now, update, plan)) {
    participant_.release(now, update.ticket, out);
    return pending_.answer(now, update, std::move(*reply), out);
  }
  const Transaction& transaction =
      coordinator_.begin(now, update.ticket, transaction_of(update, plan), update.request.deadline);
  update.txn = transaction.id;
  update.reply = std::move(plan.reply);
  log_begin(out, options_.log_level, transaction, now - update.arrived);
}

/// The reply if the update needs no transaction, or if none should begin.
std::optional<Reply> UpdateScheduler::reply_without_transaction(Instant now,
                                                                const PendingUpdate& update,
                                                                CommittedState::Plan& plan) const {
  if (update.request.asker.node != self_ && plan.reply.value.size() > forwarded_value_bytes_max) {
    return Reply::failure(Status::aborted, FailureReason::answer_is_long);
  }
  if (!plan.needs_transaction) {
    return std::move(plan.reply);
  }
  if (auto why = peer_health_.why_blocked()) {
    return Reply{Status::unavailable, {}, std::move(*why)};
  }
  // An update that begins right before its deadline aborts if one message is lost, and so does the
  // next one, which waited as long. So only updates with enough time may begin.
  if (outbox_.slack().extended(update.request.deadline) - now < options_.time_left_min) {
    return Reply{Status::aborted, {}, why_key_is_busy};
  }
  return std::nullopt;
}

/// Moves everything except the reply out of the plan.
Transaction UpdateScheduler::transaction_of(const PendingUpdate& update,
                                            CommittedState::Plan& plan) const {
  const Command& command = update.command;
  Transaction transaction{
      .id = {},
      .age = update.age,
      .asker = update.request.asker,
      .parts = std::move(plan.parts),
      .origin = command.origin,
      .fingerprint = command.origin.client.empty() ? 0 : fingerprint_of(command),
      .outcome = plan.outcome,
      .stamped = std::move(plan.stamped)};
  if (transaction.asker.node != self_) {
    transaction.stamped.reply_value = plan.reply.value;
  }
  return transaction;
}

// --- its transaction is decided ------------------------------------------------------------------

void UpdateScheduler::on_commit(Instant now, Ticket ticket, Effects& out) {
  PendingUpdate& update = pending_.at(ticket);
  if (update.request.asker.node == self_) {
    pending_.answer(now, update, std::move(update.reply), out);
  } else {
    pending_.answer_repeats(now, update, update.reply, out);  // the Commit answers the client
  }
}

void UpdateScheduler::on_abort(Instant now, const Aborted& aborted, Effects& out) {
  PendingUpdate& update = end_attempt(aborted);
  if (aborted.cause == Aborted::Cause::vote) {
    return on_no_vote(now, update, aborted, out);
  }
  if (aborted.cause == Aborted::Cause::vote_timeout) {
    peer_health_.suspect(aborted.peer);
  }
  std::string why = "replica " + std::to_string(aborted.peer.value) + " did not answer in time";
  pending_.answer(now, update, {Status::aborted, {}, std::move(why)}, out);
}

PendingUpdate& UpdateScheduler::end_attempt(const Aborted& aborted) {
  PendingUpdate& update = pending_.at(aborted.ticket);
  update.request.aborted.push_back(aborted.transaction.id);
  update.txn.reset();
  return update;
}

void UpdateScheduler::on_no_vote(Instant now, PendingUpdate& update, const Aborted& aborted,
                                 Effects& out) {
  const auto fail = [&](Status status, std::string why) {
    pending_.answer(now, update, {status, {}, std::move(why)}, out);
  };
  switch (aborted.vote) {
    case VoteValue::busy:
    case VoteValue::refused:
      return retry_later(now, update, aborted);
    case VoteValue::diverged:
      return fail(Status::unavailable, "the replicas hold different values");
    case VoteValue::no_room:
      peer_health_.set_disk_space(aborted.peer, false);  // until its heartbeat says otherwise
      return fail(Status::unavailable, full_disk_of(aborted.peer));
    case VoteValue::withdrawn:
      return fail(Status::aborted, "its client no longer waits");
    case VoteValue::yes:
      check(false);  // a yes aborts nothing
  }
}

/// The update keeps its age. So it becomes older than all others, and they wait for it.
void UpdateScheduler::retry_later(Instant now, PendingUpdate& update, const Aborted& aborted) {
  if (wire::encode(aborted.transaction).size() >= wire::long_message_bytes) {
    update.long_prepare_at = aborted.prepare_sent_at;
  }
  const unsigned doublings = std::min(update.retries++, pause_doublings_max);
  const Duration pause = random_.between(Duration{}, options_.retry_pause_max * (1 << doublings));
  retries_.emplace(now + pause, update.ticket);
}

// --- time ----------------------------------------------------------------------------------------

void UpdateScheduler::tick(Instant now, Effects& out) {
  budget_.tick(now, may_begin());
  retry_due(now, out);
  while (PendingUpdate* late = pending_.next_expired(outbox_.slack().passed(now), out)) {
    participant_.release(now, late->ticket, out);
    pending_.answer(now, *late, {Status::aborted, {}, why_key_is_busy}, out);
  }
}

/// A near replica's refusal can come long before a slow link has carried the Prepare. A retry waits
/// for that, or aborted Prepares would fill the link and no transaction would get its votes.
void UpdateScheduler::retry_due(Instant now, Effects& out) {
  while (!retries_.empty() && retries_.begin()->first <= now) {
    PendingUpdate* update = pending_.find(retries_.begin()->second);
    retries_.erase(retries_.begin());
    // The restarted participant needs its locks, so undecided transactions abort at once.
    if (update == nullptr || participant_lost_) {
      continue;
    }
    if (outbox_.has_passed(now, update->long_prepare_at)) {
      lock_keys(now, *update, out);
    } else {
      retries_.emplace(now + options_.retry_pause_max, update->ticket);
    }
  }
}

Instant UpdateScheduler::wake_at() const {
  if (abandons_) {
    return Instant{};
  }
  return std::min({may_begin() && budget_.has_left() ? next_round_at() : budget_.wake_at(),
                   outbox_.slack().extended(pending_.wake_at()),
                   retries_.empty() ? never : retries_.begin()->first});
}

// --- crashes and changes of the members ----------------------------------------------------------

/// The participant has lost the locks. Only updates with a commit record continue.
void UpdateScheduler::abandon_all(Instant now, Effects& out) {
  for (const Aborted& aborted : coordinator_.abort_undecided(now, out)) {
    end_attempt(aborted);
  }
  ready_.clear();
  for (const Ticket ticket : pending_.tickets()) {
    if (PendingUpdate& update = pending_.at(ticket); !update.txn) {
      pending_.answer(now, update, {Status::aborted, {}, "the participant crashed"}, out);
    }
  }
}

void UpdateScheduler::die() {
  // A transaction without a commit record is aborted now, since the restarted role knows nothing of
  // it. For the others it is not known yet whether the record will reach the disk.
  for (const auto& [ticket, update] : pending_.all()) {
    if (update.txn && coordinator_.is_committing(*update.txn)) {
      replies_.defer(update.request.asker, Status::unknown, {});
    } else {
      std::vector<TxnId> aborted = update.request.aborted;
      if (update.txn) {
        aborted.push_back(*update.txn);
      }
      replies_.defer(update.request.asker, Status::aborted, std::move(aborted));
    }
    for (const PendingUpdate::Request& repeat : update.repeats) {
      replies_.defer(repeat.asker, Status::aborted, repeat.aborted);
    }
  }
  clear();
}

/// The others may commit any transaction that this replica began, even one that it has aborted.
void UpdateScheduler::leave() {
  replies_.give_up();
  const auto defer = [this](const PendingUpdate::Request& request, bool is_running) {
    const bool has_begun = is_running || !request.aborted.empty();
    replies_.defer(request.asker, has_begun ? Status::unknown : Status::unavailable, {});
  };
  for (const auto& [ticket, update] : pending_.all()) {
    defer(update.request, update.txn.has_value());
    for (const PendingUpdate::Request& repeat : update.repeats) {
      defer(repeat, false);
    }
  }
  clear();
}

void UpdateScheduler::clear() {
  pending_.clear();
  ready_.clear();
  retries_.clear();
  round_size_ = 0;
}

void UpdateScheduler::drop_forwarded_by(Instant now, const std::vector<NodeId>& left,
                                        Effects& out) {
  for (const Ticket ticket : pending_.tickets()) {
    PendingUpdate& update = pending_.at(ticket);
    if (std::ranges::contains(left, update.request.asker.node)) {
      pending_.answer_repeats(now, update, {Status::aborted, {}, "the members have changed"}, out);
      participant_.release(now, ticket, out);
    }
  }
}

}  // namespace kv::two_phase
