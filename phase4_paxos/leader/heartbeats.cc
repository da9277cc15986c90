#include "phase4_paxos/leader/heartbeats.h"

#include "common/wire/link_signal.h"

namespace kv::paxos {

void Heartbeats::begin_ballot(const Quorums& quorums) {
  end_ballot();
  lease_.begin_ballot(quorums);
}

void Heartbeats::end_ballot() {
  on_notified();
  challenge_.reset();
}

void Heartbeats::send(Instant now, const ProposerView& leader, RoleOutput& output) {
  on_notified();
  Heartbeat heartbeat = leader.chosen_notice();
  heartbeat.round = ++round_;
  lease_.request(now, round_);
  output.send_to_all(leader.quorums.nodes(), pack(heartbeat));
}

void Heartbeats::challenge(Instant now, const ProposerView& leader, RoleOutput& output) {
  if (!challenge_) {
    challenge_ = next_round();
    send(now, leader, output);
  }
}

bool Heartbeats::on_confirmed(VoterSet who, const Confirmed& confirmed,
                              const ProposerView& leader) {
  lease_.on_grant(voter_index(who), confirmed);
  return challenge_ && challenge_->count(who, confirmed.round) &&
         leader.quorums.is_majority_from(leader.chosen + 1, challenge_->voters());
}

void Heartbeats::on_watched(Instant now, NodeId node) {
  watched_until_[node] = now + wire::watched_for;
}

VoterSet Heartbeats::watchers(Instant now, const Quorums& quorums) const {
  VoterSet found = 0;
  for (const auto& [node, until] : watched_until_) {
    found |= now < until ? quorums.of(node) : 0;
  }
  return found;
}

void Heartbeats::send_chosen_notices(const ProposerView& leader, RoleOutput& output) {
  for (const NodeId node : leader.quorums.nodes()) {
    if ((to_notify_ & leader.quorums.of(node)) != 0) {
      output.send_before_sync(node, pack(leader.chosen_notice()));
    }
  }
  on_notified();
}

}  // namespace kv::paxos
