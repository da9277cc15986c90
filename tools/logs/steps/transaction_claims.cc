// Finds the claims (statements that the logs prove) about one transaction of two-phase commit.
#include "tools/logs/steps/claim_finder.h"

namespace kv::logs {
namespace {

bool is_vote(const Message& item) {
  return item.kind == MessageKind::vote_yes || item.kind == MessageKind::vote_no;
}

}  // namespace

/// Whether the reply's sender had its record on disk before it replied. The sender must have logged
/// a sync between the step that wrote the record and the reply.
bool ClaimFinder::is_on_disk(const Message& reply, const Step* record) {
  return record != nullptr && count_sync(reply.from, {record->at, reply.sent_at()}) != nullptr &&
         run_.has_disks();
}

/// Adds the claim for a vote. If the vote was sent several times, the first copy to arrive decides
/// whether it is shown as in time, late or lost. A participant that has forgotten the transaction
/// may answer a late Prepare differently; that second vote is ignored.
void ClaimFinder::add_vote(const Message& vote, const std::vector<Message>& items,
                           const LoggedAttempt& attempt) {
  const Step* const decision = attempt.first(Duty::decides, round_);
  const Micros decided_at = decision == nullptr ? INT64_MAX : decision->at;
  Micros arrived_at = INT64_MAX;
  for (const Message& copy : items) {
    if (copy.from != vote.from || !is_vote(copy)) {
      continue;
    }
    if (copy.kind == vote.kind) {
      arrived_at = std::min(arrived_at, copy.arrived_at.value_or(INT64_MAX));
    } else if (decided_at != INT64_MAX && copy.arrived_by(decided_at) &&
               !vote.arrived_by(decided_at)) {
      return;
    }
  }
  Claim& claim = add(claim_of(vote));
  claim.on_disk = vote.kind == MessageKind::vote_yes &&
                  is_on_disk(vote, attempt.first(Duty::stores, round_, vote.from));
  if (arrived_at == INT64_MAX) {
    claim.fate = Fate::lost;
  } else if (arrived_at > decided_at) {
    claim.fate = Fate::late;
    claim.shown_at = arrived_at;
  }
}

void ClaimFinder::add_transaction(const LoggedAttempt& attempt) {
  const Step& begin = *attempt.begin;
  const Step* const decision = attempt.first(Duty::decides, round_);
  const Micros until = decision == nullptr ? steps_.at_server.end : decision->at;
  std::vector<Message> items;
  for (const Message& message : messages_) {
    if (const std::optional<Message> item = message.item_about(round_)) {
      items.push_back(*item);
    }
  }
  NodeSet asked;
  NodeSet voters;
  bool has_no = false;
  for (const Message& item : items) {
    if (is_vote(item)) {
      add_vote(item, items, attempt);
      has_no = has_no || (item.kind == MessageKind::vote_no && item.arrived_by(until));
      if (item.arrived_by(until)) {
        voters.insert(item.from);
      }
    } else if (item.kind == MessageKind::inquire) {
      // Each participant asks all others, so the inquiries share one row without a receiver.
      Claim& claim = add(claim_of(item));
      claim.fact = Fact::inquires;
      claim.to.reset();
    } else if (item.kind == MessageKind::ack) {
      const bool has_arrived = std::ranges::any_of(items, [&item](const Message& copy) {
        return copy.kind == item.kind && copy.from == item.from && copy.arrived_at;
      });
      Claim& claim = add(claim_of(item));
      claim.on_disk = is_on_disk(item, attempt.first(Duty::applies, round_, item.from));
      claim.fate = has_arrived ? Fate::untold : Fate::lost;
    } else {
      add(claim_of(item));
    }
    if (item.kind == MessageKind::vote_request) {
      if (asked.empty()) {  // with --presumed commit, the coordinator syncs before Prepare
        count_sync(begin.node, {begin.at, item.sent_at()});
      }
      asked.insert(item.to);
    }
  }
  if (!has_no) {  // after a "no" vote, the coordinator waits for no further vote
    add_silent(asked, voters, {.at = until, .sender = Role::participant, .shown_at = until - 1});
  }
  if (decision != nullptr) {
    add_outcome(*decision, items, attempt, std::move(asked));
  }
}

/// Adds the decision. An abort needs no record at the coordinator, and is certain once all other
/// replicas have recorded it. `unsure` starts with the replicas that were asked to vote.
void ClaimFinder::add_outcome(const Step& decision, const std::vector<Message>& items,
                              const LoggedAttempt& attempt, NodeSet unsure) {
  const bool commits = field_of(decision, "decision") == "commit";
  const Message* const told = first_of(items, [&decision](const Message& item) {
    return item.kind == MessageKind::commit && item.from == decision.node;
  });
  Claim& claim =
      add(commits ? Fact::decision : Fact::abort, decision.at, decision.node, Role::coordinator);
  // Show the decision before the messages that announce it. In the simulator, both have the same
  // timestamp.
  claim.shown_at = decision.at - 1;
  claim.on_disk =
      commits && (told != nullptr || scene_.has_succeeded) && run_.has_disks() &&
      count_sync(decision.node, {decision.at, told == nullptr ? scene_.at : told->sent_at()}) !=
          nullptr;
  const bool is_unknown = std::ranges::any_of(steps_.window, [this](const Step& step) {
    return step.node != 0 && step.duty == Duty::answer && step.op == scene_.op &&
           field_of(step, "result") == "unknown";
  });
  for (const Message& item : items) {
    if (item.kind == MessageKind::ack && item.arrived_at) {
      unsure.erase(item.from);
    }
    if (item.kind == MessageKind::ack && !commits) {
      count_sync(item.from, {decision.at, item.sent_at()});
    }
  }
  // Count each participant's sync of the decision. Search the steps instead of the acks, because
  // with --presumed commit the participants don't acknowledge a commit.
  for (const Step* const step : attempt.lines) {
    if (step->duty == Duty::applies) {
      count_sync(step->node, {step->at, INT64_MAX});
    }
  }
  for (const std::uint32_t node : !commits && is_unknown ? unsure : NodeSet{}) {
    add(Fact::no_ack, std::max(decision.at, steps_.at_server.end), node, Role::participant);
  }
}

}  // namespace kv::logs
