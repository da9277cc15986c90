#include "phase4_paxos/leader/leadership_transfer.h"

#include <algorithm>

#include "common/core/quorum.h"
#include "common/kv/failure_reason.h"
#include "common/replica/members/member_rules.h"
#include "common/wire/log_events.h"
#include "phase4_paxos/requests/operation_notes.h"

namespace kv::paxos {

// --- the leader ----------------------------------------------------------------------------------

ChangeTold LeadershipTransfer::transfer(Instant now, const ChangeAsk& ask,
                                        const ProposerView& proposer, RoleOutput& output) {
  const NodeId node = ask.change.node;
  const bool has_begun = serves(ask.number);
  if (!proposer.is_leading) {
    const NodeId leader =
        node_of(proposer.leader) == proposer.self ? NodeId{} : node_of(proposer.leader);
    if (has_begun && leader.value == 0) {
      return {ask.number, {}, {why_transfer_waits(node)}};
    }
    return has_begun && leader == node
               ? ChangeTold{ask.number, Status::ok, {}}
               : ChangeTold{ask.number, Status::unavailable, why_not_leading(leader)};
  }
  if (node == proposer.self) {
    return {ask.number, Status::ok, {}};
  }
  if (proposer.learner.configurations().latest().find(node) == nullptr) {
    return {ask.number, Status::bad_request, {why_no_successor(node)}};
  }
  if (!has_begun && !has_heard_recently(node, now, proposer)) {
    return {ask.number, Status::aborted, {node_text(node) + ": " + successor_is_silent}};
  }
  if (!has_begun) {
    begin(now, ask.number, proposer.chosen);
  } else if (!is_offered(now) || !may_succeed(node)) {
    return {ask.number, Status::aborted, {why_transfer_failed(node)}};
  }
  offer_to(node, proposer, output);
  return {
      .number = ask.number, .status = {}, .why = {why_transfer_waits(node)}, .has_proposed = true};
}

ChangeTold LeadershipTransfer::resign(Instant now, const ChangeAsk& ask,
                                      const ProposerView& proposer, RoleOutput& output) {
  if (proposer.is_leading) {
    offer_to_all(now, ask, proposer, output);
    const std::vector<Voter>& voters = proposer.learner.configurations().latest().voters;
    const auto staying = std::ranges::count_if(voters, [&](const Voter& voter) {
      return voter.node != proposer.self && has_heard_recently(voter.node, now, proposer) &&
             may_succeed(voter.node);
    });
    return static_cast<std::size_t>(staying) < majority(voters.size())
               ? ChangeTold{ask.number, Status::aborted, {too_few_voters_stay}}
               : ChangeTold{ask.number, {}, error_of(FailureReason::leader_hands_over)};
  }
  const bool has_stepped_down = serves(ask.number) && node_of(proposer.leader) == proposer.self;
  if (has_stepped_down || proposer.is_preparing) {  // then it may lead in a moment
    return {ask.number, {}, error_of(FailureReason::leader_hands_over)};
  }
  if (proposer.leader.node != 0) {  // this proposer may have offered to take over
    output.send_before_sync(node_of(proposer.leader), pack(Stopping{proposer.leader}));
  }
  return {ask.number, Status::ok, {}};
}

/// A new leader has not heard everybody yet.
bool LeadershipTransfer::has_heard_recently(NodeId node, Instant now,
                                            const ProposerView& leader) const {
  return leader.acceptors.hears(node, {}, now) || now - leader.leads_since < election_timeout_;
}

void LeadershipTransfer::offer_to_all(Instant now, const ChangeAsk& ask, const ProposerView& leader,
                                      RoleOutput& output) {
  if (!serves(ask.number)) {
    begin(now, ask.number, leader.chosen);
  }
  offer_ends_at_ = now + election_timeout_;
  for (const Voter& voter : leader.learner.configurations().latest().voters) {
    if (voter.node != leader.self && may_succeed(voter.node)) {
      offer_to(voter.node, leader, output);
    }
  }
}

/// The notice goes first, because that node's learner may not know yet what is chosen.
void LeadershipTransfer::offer_to(NodeId node, const ProposerView& leader,
                                  RoleOutput& output) const {
  output.send_before_sync(node, pack(leader.chosen_notice()));
  output.send_before_sync(node, pack(Offer{leader.ballot, number_.value_or(0), chosen_}));
}

void LeadershipTransfer::begin(Instant now, std::uint64_t number, Slot chosen) {
  number_ = number;
  chosen_ = chosen;
  passed_over_.clear();
  offer_ends_at_ = now + election_timeout_;
}

bool LeadershipTransfer::on_willing(Instant now, NodeId from, const Willing& willing,
                                    const ProposerView& proposer, RoleOutput& output) {
  if (!proposer.is_leading || willing.ballot != proposer.ballot) {
    return false;
  }
  if (!serves(willing.number) || !is_offered(now) || !may_succeed(from)) {
    return false;
  }
  passed_over_.insert(from);
  offer_ends_at_ = {};
  successor_ = from;
  resume_at_ = now + take_over_timeout_;
  log(wire::Event::transfer, Level::info, proposer.ballot, output);
  return true;
}

void LeadershipTransfer::on_stopping(Instant now, NodeId from) {
  passed_over_.insert(from);
  if (from == successor_ && resume_at_ != never) {
    resume_at_ = now;
  }
}

void LeadershipTransfer::begin_ballot(const Ballot& ballot, RoleOutput& output) {
  if (resume_at_ != never) {
    log(wire::Event::transfer_aborted, Level::warn, ballot, output);
    end_wait();
  }
}

void LeadershipTransfer::log(wire::Event event, Level level, const Ballot& ballot,
                             RoleOutput& output) const {
  output.log_event(level, event_of("proposer", event)
                              .add("ballot", to_text(ballot))
                              .add("to", successor_.value)
                              .text());
}

// --- the successor -------------------------------------------------------------------------------

void Succession::on_offer(const Offer& offer, RoleOutput& output) {
  if (is_stopping_) {
    return output.send_before_sync(node_of(offer.ballot), pack(Stopping{offer.ballot}));
  }
  offer_ = offer;
}

std::optional<Willing> Succession::take_answer(Slot applied) {
  if (!offer_ || is_stopping_ || applied < offer_->chosen) {
    return std::nullopt;
  }
  const Willing willing{offer_->ballot, offer_->number};
  offer_.reset();
  return willing;
}

bool Succession::on_hand_over(const HandOver& hand_over, const ProposerView& proposer,
                              RoleOutput& output) {
  if (hand_over.successor != proposer.self || hand_over.ballot < proposer.leader ||
      proposer.is_leading || hand_over.ballot <= from_) {
    return false;
  }
  from_ = hand_over.ballot;
  if (is_stopping_) {
    output.send_before_sync(node_of(from_), pack(Stopping{from_}));
    return false;
  }
  for (const NodeId node : proposer.learner.configurations().nodes()) {
    output.send_before_sync(node, pack(hand_over));
  }
  return true;
}

}  // namespace kv::paxos
