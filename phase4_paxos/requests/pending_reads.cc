#include "phase4_paxos/requests/pending_reads.h"

#include <algorithm>
#include <utility>

namespace kv::paxos {

void PendingReads::add(NodeId from, const ReadAsk& ask) {
  if (waiting_.size() < waiting_max) {
    waiting_.push_back({from, ask});
  }
}

void PendingReads::answer_waiting(Slot slot, RoleOutput& output) {
  answer(std::exchange(waiting_, {}), slot, output);
}

void PendingReads::begin_round(Confirmations confirmations, Slot slot) {
  round_ = Round{confirmations, slot, std::exchange(waiting_, {})};
}

void PendingReads::on_confirmed(VoterSet who, std::uint64_t round, const Quorums& quorums,
                                Slot chosen, RoleOutput& output) {
  if (!round_ || !round_->confirmations.count(who, round)) {
    return;
  }
  const VoterSet confirmed = round_->confirmations.voters();
  // The voters may have changed since the reads came, and the old ones may be gone for good.
  const bool is_confirmed = quorums.is_majority(round_->slot + 1, confirmed);
  const Slot slot = is_confirmed ? round_->slot : std::max(round_->slot, chosen);
  // Anything newer than `slot` would have needed a majority of the next slot's voters.
  if (quorums.is_majority(slot + 1, confirmed)) {
    answer(round_->reads, slot, output);
    round_.reset();
  }
}

void PendingReads::abandon_round() {
  if (round_) {
    waiting_.insert(waiting_.end(), round_->reads.begin(), round_->reads.end());
    round_.reset();
  }
}

void PendingReads::clear() {
  waiting_.clear();
  round_.reset();
}

void PendingReads::answer(const std::vector<Read>& reads, Slot slot, RoleOutput& output) {
  for (const Read& read : reads) {
    output.send_before_sync(read.from, pack(ReadAt{read.ask.boot, read.ask.number, slot}));
  }
}

}  // namespace kv::paxos
