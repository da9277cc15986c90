#include "phase4_paxos/leader/leadership_transfer.h"

namespace kv::paxos {

void LeadershipTransfer::begin(Instant now, std::uint64_t number, Slot chosen) {
  number_ = number;
  chosen_ = chosen;
  passed_over_.clear();
  renew(now);
}

bool LeadershipTransfer::on_willing(Instant now, NodeId from, const Willing& willing) {
  if (!serves(willing.number) || !is_offered(now) || !may_succeed(from)) {
    return false;
  }
  passed_over_.insert(from);
  offer_ends_at_ = {};
  successor_ = from;
  resume_at_ = now + take_over_timeout_;
  return true;
}

void LeadershipTransfer::on_stopping(Instant now, NodeId from) {
  passed_over_.insert(from);
  if (from == successor_ && resume_at_ != never) {
    resume_at_ = now;
  }
}

std::optional<Willing> Succession::take_answer(Slot applied) {
  if (!offer_ || is_stopping_ || applied < offer_->chosen) {
    return std::nullopt;
  }
  const Willing willing{offer_->ballot, offer_->number};
  offer_.reset();
  return willing;
}

bool Succession::begin(const Ballot& leader) {
  if (leader <= from_) {
    return false;
  }
  from_ = leader;
  return true;
}

}  // namespace kv::paxos
