// Finds the claims (statements that the logs prove) about a write in Paxos or Raft: how each
// leader handled the write's slot or entry.
#include <map>

#include "tools/logs/steps/claim_finder.h"

namespace kv::logs {
namespace {

/// Sets the claim's count of votes, as in "3 of 5". The count is left out while a change of members
/// needs a majority of both the old and the new members, because no single count would be true.
void count_in(Claim& claim, const NodeSet& agreed, const Voters& voters) {
  if (voters.lists.size() == 1 && voters.is_majority(agreed)) {
    claim.nodes = common_nodes(agreed, voters.lists.front());
    claim.count = static_cast<std::uint32_t>(claim.nodes.size());
    claim.voters = static_cast<std::uint32_t>(voters.lists.front().size());
  }
}

}  // namespace

/// Returns the voters at time `at`. The RunLog's member list is current only until the operation's
/// end, but the decision can come later. So the later steps up to `at` are applied to a copy of
/// that list.
Voters ClaimFinder::voters_of(const Round& round, Micros at) const {
  Members members = steps_.log.cluster().members();
  const StepWindow until_then = part_of(steps_.window, {scene_.at, at});
  for (const Step& step : until_then) {
    members.observe(step);
  }
  return members.voters(round.leader, at, round.index);
}

/// Adds the claims of one attempt to commit the write. In Raft, an attempt may span two leaders'
/// terms, because the next leader commits an inherited entry without proposing it again.
void ClaimFinder::add_attempt(const LoggedAttempt& attempt) {
  const Step& begin = *attempt.begin;
  const Step* const adoption = first_of(steps_.window, [&](const Step& step) {
    return step.id == Event::adopt && step.round == round_ &&
           number_in(step, "slot") == attempt.index;
  });
  if (adoption != nullptr) {
    add(claim_of_election(*adoption));
  }
  if (const std::uint64_t commands = number_in(begin, "commands"); commands > 1) {
    Claim& claim = add(claim_of(Fact::shares, begin, Role::leader));
    claim.first = claim.last = attempt.index;
    claim.count = static_cast<std::uint32_t>(commands);
  }
  Round round{attempt, begin.node, attempt.first(Duty::decides, round_)};
  add_round(round);
  const auto commit = std::ranges::find(attempt.lines, Duty::decides, &Step::duty);
  if (round.decision == nullptr && commit != attempt.lines.end() &&
      (*commit)->at <= steps_.at_server.end) {
    round_ = (*commit)->round;
    scene_.lead = (*commit)->node;
    scene_.is_usual = false;
    Round next{attempt, scene_.lead, *commit};
    add_round(next);
  }
}

void ClaimFinder::add_round(Round& round) {
  for (const Step* const step : round.attempt.lines) {
    if (step->duty == Duty::agrees && step->round == round_ &&
        (round.decision == nullptr || step < round.decision)) {
      round.agreed.insert(step->from);
    }
  }
  add_requests(round);
  add_own_copy(round);
  add_replies(round);
  if (round.decision == nullptr) {
    return add_failed_round(round);
  }
  const Micros at = round.decision->at;
  const Role role = scene_.phase == 4 ? Role::acceptor : Role::replica;
  add_silent(round.asked, round.answered,
             {.at = at, .sender = role, .last = round.index, .fate = Fate::enough});
  Claim& claim = add(Fact::decision, at, round.leader, Role::leader);
  claim.first = claim.last = round.index;
  const Voters voters = voters_of(round, at);
  count_in(claim, round.agreed, voters);
  set_quorum(claim, voters, steps_.log.timeline(), round.begin);
}

/// Adds the leader's `accept` or `append_entries` messages, with all resends.
void ClaimFinder::add_requests(Round& round) {
  const Micros until = round.decision == nullptr ? steps_.at_server.end : round.decision->at;
  round.asked_at = round.last_at = round.begin;
  for (const Message& message : messages_) {
    const bool asks =
        message.kind == MessageKind::accept || message.kind == MessageKind::append_entries;
    if (asks && message.round == round_ && message.indexes.has(round.index)) {
      round.asked.insert(message.to);
      round.arrived[message.to] += message.arrived_at ? 1 : 0;
      add(claim_of(message));
      round.asked_at = round.asked_at == round.begin ? message.sent_at() : round.asked_at;
      round.last_at = std::min(message.sent_at(), until);
    }
  }
}

/// Adds the leader's own copy of the entry. It is shown after the messages that leave at the same
/// time.
void ClaimFinder::add_own_copy(Round& round) {
  const Step* const own = round.attempt.first(Duty::agrees, round_, round.leader);
  if (own == nullptr) {
    return;
  }
  round.answered.insert(round.leader);
  round.answered_at = own->at;
  const bool has_synced = count_sync(round.leader, {round.begin, own->at}) != nullptr;
  if (!round.asked.empty() && (has_synced || run_.is_diskless)) {
    Claim& claim = add(Fact::own_copy, own->at, round.leader, Role::leader);
    claim.first = claim.last = round.index;
    claim.on_disk = !run_.is_diskless;
    claim.shown_at = std::min(round.asked_at, own->at);
  }
}

/// Whether the leader decided without waiting for this reply. Such a late reply can even arrive
/// before the decision, and still be in the leader's queue. A reply from a node or disk that may
/// not vote is never counted by the leader, so it is not called late.
bool ClaimFinder::is_late(const Message& reply, const Round& round) const {
  if (round.decision == nullptr || round.agreed.contains(reply.from)) {
    return false;
  }
  if (reply.arrived_at > round.decision->at) {
    return true;
  }
  const auto has_sender = [&reply](const NodeSet& list) { return list.contains(reply.from); };
  const Voters voters = voters_of(round, round.decision->at);
  return (voters.lists.empty() || std::ranges::any_of(voters.lists, has_sender)) &&
         round.attempt.first(Duty::agrees, round_, reply.from) != nullptr;
}

/// Adds each replica's first reply to arrive. Replies that the decision did not wait for are shown
/// after the client's answer. The cost counts a reply for each copy of the request that arrived;
/// further replies answer heartbeats or later entries.
void ClaimFinder::add_replies(Round& round) {
  std::map<std::uint32_t, const Message*> replies;
  std::map<std::uint32_t, std::uint32_t> copies;
  for (const Message& message : messages_) {
    const bool agrees =
        message.kind == MessageKind::accepted || message.kind == MessageKind::appended;
    if (agrees && message.round == round_ && message.indexes.has(round.index)) {
      ++copies[message.from];
      const Message*& best = replies.try_emplace(message.from, &message).first->second;
      best = message.arrived_at.value_or(INT64_MAX) < best->arrived_at.value_or(INT64_MAX)
                 ? &message
                 : best;
    }
  }
  for (const auto& [node, reply] : replies) {
    round.answered.insert(node);
    round.last_at = std::max(round.last_at, std::min(reply->sent_at(), steps_.at_server.end));
    round.answered_at = std::max(round.answered_at, reply->sent_at());
    Claim& claim = add(claim_of(*reply));
    claim.first = claim.last = round.index;
    claim.cost = std::clamp(round.arrived[node], 1U, copies[node]);
    claim.on_disk =
        count_sync(node, {round.begin, reply->sent_at()}) != nullptr && run_.has_disks();
    if (!reply->arrived_at) {
      claim.fate = Fate::lost;
    } else if (is_late(*reply, round)) {
      claim.fate = Fate::late;
      claim.shown_at = std::max(claim.at, std::max(steps_.at_server.end, round.decision->at) + 1);
    }
  }
}

/// Adds the claims of a ballot or term in which the leader logged no decision. In Paxos the value
/// may still be chosen, because a value is chosen as soon as a majority has accepted it, even if no
/// node knows of that majority.
void ClaimFinder::add_failed_round(const Round& round) {
  NodeSet answered = round.answered;
  NodeSet refusers;
  const Step* const end = first_of(
      part_of(steps_.window, {round.begin, steps_.at_server.end}), [&round](const Step& step) {
        return step.node == round.leader &&
               (step.id == Event::follow || step.id == Event::step_down);
      });
  for (const Message& message : messages_) {
    if (message.kind == MessageKind::refused && message.round == round_ &&
        message.sent_at() >= round.begin && refusers.insert(message.from).second) {
      add(claim_of(message));
      answered.insert(message.from);
    } else if (message.kind == MessageKind::append_refused && message.to == round.leader &&
               message.sent_at() >= round.begin) {
      answered.insert(message.from);
    }
  }
  const Voters voters = voters_of(round, round.last_at);
  const bool is_chosen = scene_.phase == 4 && voters.is_majority(round.answered);
  NodeSet others = round.answered;
  others.insert(round.leader);
  const bool are_too_few = !voters.lists.empty() && !voters.is_majority(others);
  add_silent(round.asked, answered,
             {.at = round.last_at,
              .sender = scene_.phase == 4 ? Role::acceptor : Role::replica,
              .last = round.index,
              .fate = is_chosen     ? Fate::enough
                      : are_too_few ? Fate::too_few
                                    : Fate::untold});
  if (is_chosen) {
    Claim& claim = add(Fact::unnoticed, round.answered_at, round.leader, Role::leader);
    claim.first = claim.last = round.index;
    count_in(claim, round.answered, voters);
  }
  if (end != nullptr && (scene_.phase == 5 || end->round == round_)) {
    add_once(claim_of_election(*end));
  }
}

/// Whether this step applies the write. For a write without an ID, only the slot or index shows
/// which write of that key is applied.
bool ClaimFinder::is_applied(const Step& step) const {
  const std::vector<LoggedAttempt>& attempts = steps_.attempts;
  if (step.duty != Duty::applies || steps_.has_id) {
    return step.duty == Duty::applies && step.op == scene_.op;
  }
  return step.op.empty() && scene_.has_succeeded && attempts.size() == 1 &&
         indexes_in(step).last == attempts.front().index &&
         field_of(step, "key") == field_of(*attempts.front().begin, "key");
}

/// Adds the steps by which the other replicas learn the decision. The leader immediately informs
/// the replica whose client is waiting; a Raft leader does so with `forward_reply`. The remaining
/// replicas learn the decision from a later message that the leader would send anyway.
void ClaimFinder::add_learners() {
  round_.clear();
  std::set<std::uint64_t> repeated;
  NodeSet told;
  if (scene_.has_succeeded &&
      std::ranges::contains(scene_.claims, MessageKind::forward_reply, &Claim::message)) {
    told.insert(scene_.asked);
  }
  for (const Step& step : steps_.window) {
    if (!is_applied(step)) {
      continue;
    }
    const std::uint64_t index = indexes_in(step).last;
    const bool waits = scene_.phase == 4 && step.node == scene_.asked && step.node != scene_.lead &&
                       step.at <= steps_.at_server.end;
    const Message* const news = first_of(messages_, [&](const Message& each) {
      return waits && each.to == step.node && each.chosen >= index && each.arrived_by(step.at);
    });
    const bool decides = std::ranges::any_of(steps_.window, [&](const Step& each) {
      return each.node == step.node && &each < &step && each.duty == Duty::decides &&
             indexes_in(each).has(index);
    });
    const std::size_t before = scene_.claims.size();
    if (news != nullptr && told.insert(step.node).second) {
      Claim& claim = add(claim_of(*news));
      claim.fact = Fact::news;
      claim.receiver = Role::learner;
      claim.cost = news->kind == MessageKind::heartbeat && news->heartbeat == 0 ? 1 : 0;
    }
    if (const std::string_view skipped = field_of(step, "skipped"); !skipped.empty()) {
      if (step.at <= steps_.at_server.end && repeated.insert(index).second) {
        add(skipped == "repetition" ? Fact::repetition : Fact::skips, step.at, step.node,
            scene_.phase == 4 ? Role::learner : Role::replica);
      }
    } else if (!decides && !steps_.attempts.empty() && told.insert(step.node).second) {
      add(Fact::apply, step.at, step.node, scene_.phase == 4 ? Role::learner : Role::follower)
          .shown_at = answers_within(step.node, {step.at, INT64_MAX}) ? step.at : INT64_MAX;
    }
    for (Claim& claim : std::span{scene_.claims}.subspan(before)) {
      claim.first = claim.last = index;
    }
  }
}

}  // namespace kv::logs
