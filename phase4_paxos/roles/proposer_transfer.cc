// Connects the proposer with the transfer of leadership (leadership_transfer.h), as the leader and
// as its successor.
#include <algorithm>

#include "common/core/quorum.h"
#include "common/kv/failure_reason.h"
#include "common/wire/logfmt.h"
#include "phase4_paxos/proposer.h"

namespace kv::paxos {

void Proposer::receive_transfer(Instant now, NodeId from, ByteView message, RoleOutput& output) {
  if (const auto offer = unpack<Offer>(message)) {
    on_offer(*offer, output);
  } else if (const auto willing = unpack<Willing>(message)) {
    on_willing(now, from, *willing, output);
  } else if (const auto stopping = unpack<Stopping>(message)) {
    if (stopping->ballot == ballot_) {
      transfer_.on_stopping(now, from);
    }
  } else if (const auto hand_over = unpack<HandOver>(message)) {
    on_hand_over(now, *hand_over, output);
  }
}

// --- requests ------------------------------------------------------------------------------------

/// The frontend repeats a request until the answer has a status. Each repetition repeats the offer.
ChangeTold Proposer::serve(Instant now, const ChangeAsk& ask, RoleOutput& output) {
  if (ask.change.verb == MemberVerb::transfer) {
    return transfer(now, ask, output);
  }
  if (ask.change.verb == MemberVerb::resign) {
    return resign(now, ask, output);
  }
  ChangeTold told = on_change_ask(now, ask);
  if (reason_in(told.why) == FailureReason::leader_hands_over) {
    offer_to_all(now, ask, output);
  }
  return told;
}

ChangeTold Proposer::transfer(Instant now, const ChangeAsk& ask, RoleOutput& output) {
  const NodeId node = ask.change.node;
  const bool has_begun = transfer_.serves(ask.number);
  if (!leading()) {
    const NodeId leader = node_of(leader_) == self_ ? NodeId{} : node_of(leader_);
    if (has_begun && leader.value == 0) {
      return {ask.number, {}, why_transfer_waits(node)};
    }
    return has_begun && leader == node
               ? ChangeTold{ask.number, Status::ok, {}}
               : ChangeTold{ask.number, Status::unavailable, why_not_leading(leader)};
  }
  if (node == self_) {
    return {ask.number, Status::ok, {}};
  }
  if (configurations().latest().find(node) == nullptr) {
    return {ask.number, Status::bad_request, why_no_successor(node)};
  }
  if (!has_begun && !has_heard_recently(node, now)) {
    return {ask.number, Status::aborted, node_text(node) + ": " + successor_is_silent};
  }
  if (!has_begun) {
    transfer_.begin(now, ask.number, chosen());
  } else if (!transfer_.is_offered(now) || !transfer_.may_succeed(node)) {
    return {ask.number, Status::aborted, why_transfer_failed(node)};
  }
  offer_to(node, output);
  return {
      .number = ask.number, .status = {}, .why = why_transfer_waits(node), .has_proposed = true};
}

ChangeTold Proposer::resign(Instant now, const ChangeAsk& ask, RoleOutput& output) {
  succession_.stop();
  if (leading()) {
    offer_to_all(now, ask, output);
    const std::vector<Voter>& voters = configurations().latest().voters;
    const auto staying = std::ranges::count_if(voters, [&](const Voter& voter) {
      return voter.node != self_ && has_heard_recently(voter.node, now) &&
             transfer_.may_succeed(voter.node);
    });
    return static_cast<std::size_t>(staying) < majority(voters.size())
               ? ChangeTold{ask.number, Status::aborted, too_few_voters_stay}
               : ChangeTold{ask.number, {}, leader_hands_over};
  }
  const bool has_stepped_down = transfer_.serves(ask.number) && node_of(leader_) == self_;
  if (has_stepped_down || stage_ == Stage::preparing) {  // then it may lead in a moment
    return {ask.number, {}, leader_hands_over};
  }
  if (leader_.node != 0) {  // this proposer may have offered to take over
    output.send_before_sync(node_of(leader_), pack(Stopping{leader_}));
  }
  return {ask.number, Status::ok, {}};
}

// --- the leader ----------------------------------------------------------------------------------

/// A new leader has not heard everybody yet.
bool Proposer::has_heard_recently(NodeId node, Instant now) const {
  return acceptors_.hears(node, {}, now) || now - election_.heard_at() < options_.election_min;
}

void Proposer::offer_to_all(Instant now, const ChangeAsk& ask, RoleOutput& output) {
  if (!transfer_.serves(ask.number)) {
    transfer_.begin(now, ask.number, chosen());
  }
  transfer_.renew(now);
  for (const Voter& voter : configurations().latest().voters) {
    if (voter.node != self_ && transfer_.may_succeed(voter.node)) {
      offer_to(voter.node, output);
    }
  }
}

/// The notice goes first, because that node's learner may not know yet what is chosen.
void Proposer::offer_to(NodeId node, RoleOutput& output) const {
  output.send_before_sync(node, pack(chosen_notice()));
  output.send_before_sync(node, pack(transfer_.offer(ballot_)));
}

void Proposer::on_willing(Instant now, NodeId from, const Willing& willing, RoleOutput& output) {
  now_ = now;
  if (!leading() || willing.ballot != ballot_ || !transfer_.on_willing(now, from, willing)) {
    return;
  }
  note_transfer("transfer", Level::info, output);
  send_chosen_notices(output);
  // Only a leader answers reads. So its lease ends here, before any acceptor stops to respect it.
  follow(now, "it hands over", output);
  send_to_all(pack(HandOver{ballot_, from}), output);
}

void Proposer::note_transfer(const char* event, Level level, RoleOutput& output) const {
  output.note(level, wire::LogFields{}
                         .add("role", "proposer")
                         .add("event", event)
                         .add("ballot", to_text(ballot_))
                         .add("to", transfer_.successor().value)
                         .text());
}

// --- the successor -------------------------------------------------------------------------------

void Proposer::on_offer(const Offer& offer, RoleOutput& output) {
  if (succession_.is_stopping()) {
    return output.send_before_sync(node_of(offer.ballot), pack(Stopping{offer.ballot}));
  }
  succession_.on_offer(offer);
  answer_offer(output);
}

void Proposer::answer_offer(RoleOutput& output) {
  if (const auto willing = succession_.take_answer(learner_.applied()); willing && may_campaign()) {
    output.send_before_sync(node_of(willing->ballot), pack(*willing));
  }
}

void Proposer::on_hand_over(Instant now, const HandOver& hand_over, RoleOutput& output) {
  now_ = now;
  if (hand_over.successor != self_ || hand_over.ballot < leader_ || leading() || !may_campaign() ||
      !succession_.begin(hand_over.ballot)) {
    return;
  }
  if (succession_.is_stopping()) {
    return output.send_before_sync(node_of(hand_over.ballot), pack(Stopping{hand_over.ballot}));
  }
  leader_ = hand_over.ballot;
  for (const NodeId node : configurations().nodes()) {
    output.send_before_sync(node, pack(hand_over));
  }
  prepare(now, output);
}

}  // namespace kv::paxos
