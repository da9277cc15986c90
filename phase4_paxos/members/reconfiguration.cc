#include "phase4_paxos/members/reconfiguration.h"

#include <algorithm>

#include "common/core/check.h"
#include "common/core/quorum.h"
#include "common/replica/members/fresh_id.h"
#include "phase4_paxos/options.h"
#include "phase4_paxos/requests/command_batch.h"

namespace kv::paxos {
namespace {

ChangeFacts facts_for(Instant now, const ChangeAsk& ask, const Configuration& last,
                      const FailureDetector& acceptors) {
  ChangeFacts facts{.list = {.members = {}, .feature_level = last.feature_level},
                    .replies = ask.replies,
                    .answers = acceptors.hears(ask.change.node, {}, now),
                    .answered_since = acceptors.hears(ask.change.node, ask.since, now),
                    .members_max = voters_max};
  for (const Voter& voter : last.voters) {
    facts.list.members.push_back({voter.node, voter.disk, voter.address});
  }
  const auto confirmed = std::ranges::count_if(
      last.voters, [&](const Voter& voter) { return acceptors.hears(voter.node, ask.since, now); });
  facts.is_confirmed = static_cast<std::size_t>(confirmed) >= majority(last.voters.size());
  return facts;
}

/// A new disk is a new acceptor.
std::vector<Voter> voters_after(const Configuration& last, const DisksOfCluster& next) {
  std::vector<Voter> voters;
  for (const DiskOfMember& member : next.members) {
    const Voter* const before = last.find(member.node);
    const bool stays = before != nullptr && before->disk == member.disk;
    voters.push_back(
        {member.node, stays ? before->incarnation : last.number + 1, member.disk, member.address});
  }
  return voters;
}

}  // namespace

void Reconfiguration::begin_ballot(const Quorums& quorums) {
  applied_by_.assign(quorums.voters().size(), Slot{});
  possible_.reset();
  last_base_.reset();
}

ChangeTold Reconfiguration::on_ask(Instant now, const ChangeAsk& ask, const ProposerView& leader,
                                   Random& random) {
  const Configuration& last = leader.learner.configurations().latest();
  ChangeFacts facts = facts_for(now, ask, last, leader.acceptors);
  // A slot that is not applied yet may have a change: an earlier leader's, or this one's.
  if (leader.learner.applied() < leader.adopted_end || has_begun_change(leader)) {
    facts.is_confirmed = false;
  }
  const Ruling ruling = rule_on(ask.change, facts);
  if (ruling.step == ChangeStep::done && !is_settled(leader)) {
    return {ask.number, {}, {"others have not applied all before the change yet"}};
  }
  if (ruling.status() || ruling.step == ChangeStep::wait) {
    return {ask.number, ruling.status(), ruling.why};
  }
  if (ruling.admits() && !ask.replies.applicant->caught_up) {
    return {ask.number, {}, {why_not_caught_up(ask.change.node)}};
  }
  if (!may_begin(leader)) {
    return {ask.number, {}, error_of(FailureReason::another_change_runs)};
  }
  if ((ruling.admits() || ruling.step == ChangeStep::remove) &&
      !has_future_majority(now, ask, ruling, leader.acceptors)) {
    return {ask.number, {}, {no_future_majority}};
  }
  if (ruling.step == ChangeStep::remove && ask.change.node == leader.self) {
    return {ask.number, {}, error_of(FailureReason::leader_hands_over)};
  }
  // The founders may have no ID yet. Without it, a new member would never vote.
  begin({.base = last.number,
         .before = last.voters,
         .voters = voters_after(last, ruling.next),
         .cluster = last.cluster == 0 ? fresh_id(random, now) : last.cluster,
         .feature_level = ruling.next.feature_level},
        leader);
  return {.number = ask.number, .status = {}, .why = {change_not_committed}, .has_proposed = true};
}

void Reconfiguration::on_complete(const Reconfigure& change, const ProposerView& leader) {
  if (may_begin(leader) && change.base == leader.quorums.last_configuration()) {
    begin(change, leader);
  }
}

/// Whether the last change is final: a majority of its voters has applied everything that others
/// decided. Until then, replicas that have not learned everything still need the earlier voters.
bool Reconfiguration::is_settled(const ProposerView& leader) const {
  if (!leader.quorums.includes_latest(leader.learner.configurations())) {
    return false;
  }
  const Configuration& last = leader.learner.configurations().latest();
  VoterSet applied = 0;
  for (std::size_t voter = 0; voter < applied_by_.size(); ++voter) {
    applied |= applied_by_[voter] + 1 >= last.from ? voter_bit(voter) : 0;
  }
  return last.from <= leader.chosen + 1 && leader.quorums.is_majority(last.from, applied);
}

bool Reconfiguration::has_begun_change(const ProposerView& leader) const {
  return last_base_ == leader.quorums.last_configuration();
}

bool Reconfiguration::may_begin(const ProposerView& leader) const {
  return is_settled(leader) && leader.chosen >= leader.adopted_end && !has_begun_change(leader);
}

/// Only answers count that came after the change first was possible.
bool Reconfiguration::has_future_majority(Instant now, const ChangeAsk& ask, const Ruling& ruling,
                                          const FailureDetector& acceptors) {
  if (!possible_ || possible_->ask != ask.number) {
    possible_ = Possible{.ask = ask.number, .since = now};
  }
  const Instant since = possible_->since;
  const auto heard = std::ranges::count_if(ruling.next.members, [&](const DiskOfMember& member) {
    return ruling.admits() && member.node == ask.change.node
               ? ask.replies.applicant->heard > since
               : acceptors.hears(member.node, since, now);
  });
  return static_cast<std::size_t>(heard) >= majority(ruling.next.members.size());
}

void Reconfiguration::begin(const Reconfigure& change, const ProposerView& leader) {
  check(may_begin(leader) && change.base == leader.quorums.last_configuration());
  last_base_ = change.base;
  possible_.reset();
  change_ = pack_change(change);
}

}  // namespace kv::paxos
