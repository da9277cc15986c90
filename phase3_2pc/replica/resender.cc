#include "phase3_2pc/replica/resender.h"

#include <bit>
#include <vector>

namespace kv::two_phase {
namespace {

/// Repeats at the first, second, fourth, eighth … opportunity, and then at every 16th.
bool is_worth_sending(unsigned time) {
  return time % 16 == 0 || (time < 16 && std::has_single_bit(time));
}

}  // namespace

void Resender::clear() {
  timers_.clear();
  recovered_attempts_ = 0;
}

std::optional<std::uint64_t> Resender::next_due(Instant now) {
  if (timers_.empty() || timers_.front().at > now) {
    return std::nullopt;
  }
  const std::uint64_t sequence = timers_.front().sequence;
  timers_.pop_front();
  return sequence;
}

/// Whether the answers can still be on their way; the margin is for their syncs. The timers keep
/// their pace on a slow link, because the coordinator's heartbeats and its timeout follow them.
bool Resender::is_too_early(Instant now, const Attempts& attempts) const {
  return now - attempts.sent_at < outbox_.slack().answer_delay() + options_.resend_after / 2;
}

/// Repeats the Prepare to all missing voters at once, when none of them can still be receiving the
/// last Prepare.
void Resender::repeat_prepare(Instant now, const Transaction& transaction, const Tally& votes,
                              Attempts& attempts, std::size_t unanswered_bytes) {
  schedule(now, transaction.id.sequence);
  if (is_too_early(now, attempts)) {
    return;
  }
  const std::vector<NodeId>& peers = outbox_.peers();
  bool lost = true;
  for (const NodeId peer : peers) {
    if (!votes.has(peer, peers) &&
        !outbox_.may_repeat(now, peer, attempts.sent_at, unanswered_bytes)) {
      lost = false;
    }
  }
  if (!lost || !is_worth_sending(++attempts.count)) {
    return;
  }
  attempts.sent_at = now;
  for (const NodeId peer : peers) {
    if (!votes.has(peer, peers)) {
      outbox_.prepare_again(peer, transaction);
    }
  }
}

void Resender::repeat_decision(Instant now, const Decision& decision, const Tally& acks,
                               Attempts& attempts) {
  schedule(now, decision.txn.sequence);
  if (!is_too_early(now, attempts) && is_worth_sending(++attempts.count)) {
    attempts.sent_at = now;
    send_decision(decision, acks);
  }
}

void Resender::repeat_recovered(Instant now, const std::map<TxnId, Tally>& recovered, bool commit) {
  if (recovered.empty() || now < recovered_due_) {
    return;
  }
  recovered_due_ = now + options_.resend_after;
  if (is_worth_sending(++recovered_attempts_)) {
    for (const auto& [txn, acks] : recovered) {
      send_decision({txn, commit}, acks);
    }
  }
}

void Resender::send_decision(const Decision& decision, const Tally& acks) {
  for (const NodeId peer : outbox_.peers()) {
    if (!acks.has(peer, outbox_.peers())) {
      outbox_.send_decision(peer, decision);
    }
  }
}

/// A vote is not late while the Prepare is among moving bytes, or behind them. An abort would not
/// free the link, and the client's retry would fail in the same way.
std::optional<NodeId> Resender::late_voter(Instant now, const Tally& votes, Instant begun) {
  for (const NodeId peer : outbox_.peers()) {
    if (!votes.has(peer, outbox_.peers()) &&
        !outbox_.is_delayed(now, peer, begun, options_.vote_timeout)) {
      return peer;
    }
  }
  return std::nullopt;
}

}  // namespace kv::two_phase
