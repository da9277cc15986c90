#include "phase4_paxos/requests/pending_reads.h"

#include <algorithm>
#include <utility>

namespace kv::paxos {
namespace {

/// The slot that a read must see. Writes that an earlier leader may have answered are among the
/// slots that this leader adopted. Writes that it answered itself are among the chosen ones.
Slot read_slot(const ProposerView& leader) {
  return std::max(leader.chosen, leader.adopted_end);
}

}  // namespace

void PendingReads::add(NodeId from, const ReadAsk& ask) {
  if (waiting_.size() < waiting_max) {
    waiting_.push_back({from, ask});
  }
}

/// A later leader needed a greater ballot at a majority of the next slot's voters. So these must
/// confirm our ballot, and we must know who they are.
bool PendingReads::is_due(Instant now, const ProposerView& leader, const Lease& lease) const {
  const Slot next = read_slot(leader) + 1;
  return has_waiting() && next <= leader.window_end &&
         (!round_ || lease.covers(next, leader.quorums, now));
}

void PendingReads::serve(Instant now, const ProposerView& leader, Heartbeats& heartbeats,
                         RoleOutput& output) {
  if (!is_due(now, leader, heartbeats.lease())) {
    return;
  }
  const Slot slot = read_slot(leader);
  if (heartbeats.lease().covers(slot + 1, leader.quorums, now)) {
    return answer(std::exchange(waiting_, {}), slot, output);
  }
  round_ = Round{heartbeats.next_round(), slot, std::exchange(waiting_, {})};
  heartbeats.send(now, leader, output);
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
    waiting_.append_range(round_->reads);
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
