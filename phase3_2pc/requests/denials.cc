#include "phase3_2pc/requests/denials.h"

#include <utility>

namespace kv::two_phase {

void Denials::add(Instant now, const std::vector<TxnId>& aborted, const Asker& asker, Reply reply) {
  check_at_ = waiting_.empty() ? now + options_.resend_after : check_at_;
  waiting_[++last_number_] = {.denial = {asker, std::move(reply), aborted},
                              .until = now + options_.denial_timeout,
                              .acks_missing = aborted.size() * outbox_.peers().size()};
  for (const TxnId& txn : aborted) {
    outbox_.abort_for_certain(txn);
    for (const NodeId peer : outbox_.peers()) {
      unconfirmed_[{txn, peer}] = last_number_;
    }
  }
}

std::optional<Denials::Denial> Denials::on_ack(NodeId from, const TxnId& txn) {
  const auto confirmed = unconfirmed_.extract({txn, from});
  if (!confirmed || --waiting_.at(confirmed.mapped()).acks_missing > 0) {
    return std::nullopt;
  }
  return std::move(waiting_.extract(confirmed.mapped()).mapped().denial);
}

void Denials::give_up() {
  for (auto& [number, waiting] : waiting_) {
    waiting.until = Instant{};
  }
  unconfirmed_.clear();
  check_at_ = Instant{};
}

std::vector<Denials::Denial> Denials::tick(Instant now) {
  std::vector<Denial> late;
  if (now < wake_at()) {
    return late;
  }
  check_at_ = now + options_.resend_after;
  while (!waiting_.empty() &&
         outbox_.slack().extended_once(waiting_.begin()->second.until) <= now) {
    late.push_back(std::move(waiting_.begin()->second.denial));
    waiting_.erase(waiting_.begin());
  }
  std::erase_if(unconfirmed_, [this](const auto& each) { return !waiting_.contains(each.second); });
  for (const auto& [ack, number] : unconfirmed_) {
    outbox_.send_decision(ack.second, {.txn = ack.first, .commit = false, .for_certain = true});
  }
  return late;
}

}  // namespace kv::two_phase
