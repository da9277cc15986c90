// How Paxos commits what common/kv/member_rules.h decides: the proposer's answer to a ChangeAsk.
//
// Any set of voters could replace any other, since it is always clear who decides a slot
// (configuration.h). Still, nodes change one at a time, so that the cluster keeps working. A change
// begins when the last one is settled, a new node has caught up, and then a majority of the future
// voters has answered: one that died just before must not be counted on.
#include <algorithm>
#include <vector>

#include "common/core/quorum.h"
#include "common/kv/fresh_id.h"
#include "common/kv/member_rules.h"
#include "phase4_paxos/proposer.h"

namespace kv::paxos {
namespace {

ChangeFacts facts_for(Instant now, const ChangeAsk& ask, const Proposer& proposer) {
  const Configuration& last = proposer.configurations().latest();
  ChangeFacts facts{.list = {.members = {}, .feature_level = last.feature_level},
                    .learners = {},
                    .replies = ask.replies,
                    .answers = proposer.hears(ask.change.node, {}, now),
                    .answered_since = proposer.hears(ask.change.node, ask.since, now),
                    .members_max = voters_max};
  for (const Voter& voter : last.voters) {
    facts.list.members.push_back({voter.node, voter.disk, voter.address});
  }
  const auto confirmed = std::ranges::count_if(
      last.voters, [&](const Voter& voter) { return proposer.hears(voter.node, ask.since, now); });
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

bool has_future_majority(Instant now, const ChangeAsk& ask, const Ruling& ruling,
                         Proposer& proposer) {
  const Instant since = proposer.possible_since(ask.number, now);
  const auto heard = std::ranges::count_if(ruling.next.members, [&](const DiskOfMember& member) {
    return ruling.admits() && member.node == ask.change.node
               ? ask.replies.applicant->heard > since
               : proposer.hears(member.node, since, now);
  });
  return static_cast<std::size_t>(heard) >= majority(ruling.next.members.size());
}

}  // namespace

Instant Proposer::possible_since(std::uint64_t ask, Instant now) {
  if (!possible_ || possible_->ask != ask) {
    possible_ = Possible{.ask = ask, .since = now};
  }
  return possible_->since;
}

ChangeTold Proposer::on_change_ask(Instant now, const ChangeAsk& ask) {
  if (!leading()) {
    return {ask.number, Status::unavailable, why_not_leading({})};
  }
  ChangeFacts facts = facts_for(now, ask, *this);
  // A slot that is not applied yet may have a change: an earlier leader's, or this one's.
  facts.is_confirmed = facts.is_confirmed && applied_ >= adopted_end_ && changes_from_ != number_;
  const Ruling ruling = rule_on(ask.change, facts);
  if (ruling.step == ChangeStep::done && !settled()) {
    return {ask.number, {}, "others have not applied all before the change yet"};
  }
  if (ruling.status() || ruling.step == ChangeStep::wait) {
    return {ask.number, ruling.status(), ruling.why};
  }
  if (ruling.admits() && !ask.replies.applicant->caught_up) {
    return {ask.number, {}, why_not_caught_up(ask.change.node)};
  }
  if (!may_reconfigure()) {
    return {ask.number, {}, another_change_runs};
  }
  if ((ruling.admits() || ruling.step == ChangeStep::remove) &&
      !has_future_majority(now, ask, ruling, *this)) {
    return {ask.number, {}, no_future_majority};
  }
  // The founders may have no ID yet. Without it, a new member would never vote.
  const Configuration& last = configurations_.latest();
  reconfigure({.base = last.number,
               .before = last.voters,
               .voters = voters_after(last, ruling.next),
               .cluster = last.cluster == 0 ? fresh_id(random_, now) : last.cluster,
               .feature_level = ruling.next.feature_level});
  return {.number = ask.number, .status = {}, .why = change_not_committed, .has_proposed = true};
}

}  // namespace kv::paxos
