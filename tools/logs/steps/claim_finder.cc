#include "tools/logs/steps/claim_finder.h"

#include <algorithm>
#include <map>
#include <utility>

#include "common/kv/names.h"

namespace kv::logs {

ClaimFinder::ClaimFinder(const OperationSteps& steps, Scene& scene)
    : steps_(steps),
      run_(steps.operation.run),
      scene_(scene),
      messages_(messages_in(steps.window)) {}

Claim& ClaimFinder::add(Fact fact, Micros at, std::uint32_t node, Role role) {
  return add({.fact = fact, .at = at, .from = node, .sender = role, .round = round_});
}

/// Finds the node's first sync during `when`, adds it to the operation's cost, and returns it.
/// Returns null if the node did not sync in that time.
const Step* ClaimFinder::count_sync(std::uint32_t node, const Interval& when) {
  const Step* const sync = first_of(part_of(steps_.window, when), [node](const Step& step) {
    return step.id == Event::sync && step.node == node;
  });
  if (sync != nullptr) {
    syncs_.insert(sync);
  }
  return sync;
}

void ClaimFinder::add_silent(const NodeSet& asked, const NodeSet& answered, Claim claim) {
  claim.fact = Fact::silent;
  claim.round = round_;
  for (const std::uint32_t node : asked) {
    if (!answered.contains(node)) {
      scene_.is_usual = false;
      add(claim).from = node;
    }
  }
}

/// Adds the messages of this kind that the operation caused. A node logs `event` just before it
/// sends such a message. Returns the first copy that reached the last receiver, or null.
const Message* ClaimFinder::add_hops(Event event, MessageKind kind) {
  const Message* last = nullptr;
  for (const Step* const step : steps_.own) {
    const Message* const hop = first_of(messages_, [&](const Message& each) {
      return step->id == event && each.kind == kind && each.from == step->node &&
             each.sent_at() >= step->at && each.to == node_at(OtherEnd::to, step->rest);
    });
    if (hop != nullptr && hop->sent_at() <= steps_.at_server.end) {
      add_once(claim_of(*hop));
      last = last != nullptr && last->to == hop->to && last->arrived_at ? last : hop;
    }
  }
  return last;
}

/// Adds the messages of this kind that arrived for the operation. A node logs `event` just after
/// such an arrival. Returns the last message, or null.
const Message* ClaimFinder::add_arrivals(Event event, MessageKind kind) {
  const Message* last = nullptr;
  for (const Step* const step : steps_.own) {
    const Message* latest = nullptr;
    std::size_t count = 0;
    for (const Message& each : messages_) {
      if (step->id == event && each.kind == kind && each.to == step->node &&
          each.from == step->from && each.arrived_by(step->at)) {
        latest = latest == nullptr || each.arrived_at >= latest->arrived_at ? &each : latest;
        ++count;
      }
    }
    if (latest != nullptr && step->at <= steps_.at_server.end) {
      Claim claim = claim_of(*latest);
      claim.shown_at = step->at;
      // If several messages arrived, the latest may answer another read, so omit its log index.
      claim.last = count == 1 ? claim.last : 0;
      add_once(std::move(claim));
      last = latest;
    }
  }
  return last;
}

void ClaimFinder::add_write() {
  const std::size_t before = scene_.claims.size();
  // Search the messages first: when 2PC forwards a write again, it logs only the message.
  for (const Message& message : messages_) {
    if (steps_.has_id && message.forwards(scene_.op) && message.sent_at() <= steps_.at_server.end) {
      add(claim_of(message));
      scene_.lead = message.to;
    }
  }
  if (scene_.claims.size() == before) {
    add_hops(Event::forwarded, MessageKind::forward);
  }
  auto attempt = steps_.attempts.begin();
  for (const Step* const step : steps_.own) {
    if (attempt != steps_.attempts.end() && attempt->begin == step) {
      round_ = step->round;
      scene_.lead = step->node;
      scene_.phase == 3 ? add_transaction(*attempt++) : add_attempt(*attempt++);
    } else if (step->id == Event::repetition && step->at <= steps_.at_server.end) {
      scene_.lead = step->node;
      add(claim_of(Fact::repetition, *step, Role::coordinator));
    }
  }
  const std::size_t before_reply = scene_.claims.size();
  const Message* const reply = add_arrivals(Event::forward_reply, MessageKind::forward_reply);
  if (scene_.phase == 5 && scene_.claims.size() == before_reply + 1) {
    // The leader replies to each copy that it has appended, but only the first reply is awaited.
    const auto copies = std::ranges::count_if(messages_, [reply](const Message& each) {
      return each.kind == reply->kind && each.to == reply->to && &each >= reply;
    });
    scene_.claims.back().cost =
        static_cast<std::uint32_t>(std::clamp(std::ssize(steps_.attempts), 1L, copies));
  }
  if (scene_.phase != 3) {
    add_learners();
  }
  scene_.is_usual = scene_.is_usual && steps_.attempts.size() == 1;
  scene_.has_cost = run_.logs_steps && !steps_.attempts.empty();
}

// --- reads ---------------------------------------------------------------------------------------

/// Adds the round of heartbeats by which a leader confirms that it still leads, before it allows a
/// read. The first round during `when` is used, and replies to later rounds count too. `is_granted`
/// says whether the leader allowed the read.
///
/// Returns true if the leader allowed the read and the logs show why: the round confirmed the
/// leader, the leader had a Paxos lease, or the leader is the only voter.
bool ClaimFinder::add_confirmation(const Interval& when, bool is_granted) {
  // Use only heartbeats whose sending is logged. A heartbeat that only its receiver has logged was
  // sent before the read arrived, and can't confirm the read.
  const auto is_heartbeat = [this](const Message& each) {
    return each.line->id == Event::send && each.from == scene_.lead && each.heartbeat != 0 &&
           (each.kind == MessageKind::heartbeat || each.kind == MessageKind::append_entries);
  };
  const Message* const first = first_of(messages_, [&](const Message& each) {
    return is_heartbeat(each) && when.has(each.sent_at());
  });
  const std::uint64_t slot = first == nullptr ? UINT64_MAX : first->chosen + 1;
  const Voters voters = steps_.log.cluster().members().voters(scene_.lead, when.end, slot);
  NodeSet asked{scene_.lead};
  NodeSet answered = asked;
  NodeSet in_time = asked;
  // If the logs don't name the members, count the leader and the asked nodes as the members.
  const auto is_confirmed = [&] {
    return (voters.lists.empty() ? Voters{{asked}} : voters).is_majority(in_time);
  };
  if (first == nullptr) {
    return is_granted && when.begin <= when.end && (scene_.phase == 4 || is_confirmed());
  }
  std::vector<Claim> claims;
  for (const Message& message : messages_) {
    const bool asks = is_heartbeat(message) && message.heartbeat == first->heartbeat;
    const bool confirms = message.to == scene_.lead && message.heartbeat >= first->heartbeat;
    if (message.round != first->round || !(asks ? asked.insert(message.to).second
                                                : confirms && asked.contains(message.from) &&
                                                      answered.insert(message.from).second)) {
      continue;
    }
    Claim& claim = claims.emplace_back(claim_of(message));
    claim.message = asks ? MessageKind::heartbeat : MessageKind::confirmed;
    claim.sender = asks ? Role::leader : Role::follower;
    if (!asks && message.arrived_by(when.end)) {
      in_time.insert(message.from);
    } else if (!asks) {
      claim.fate = message.arrived_at ? Fate::late : Fate::lost;
      claim.shown_at = std::max(claim.at, message.arrived_at ? steps_.at_server.end + 1 : 0);
    }
  }
  if (is_granted && !is_confirmed()) {
    return false;
  }
  round_ = first->round;
  std::ranges::for_each(claims, [this](const Claim& claim) { add(claim); });
  add_silent(asked, answered,
             {.at = when.end,
              .sender = Role::replica,
              .fate = is_confirmed() ? Fate::enough : Fate::untold});
  if (is_granted) {
    Claim& claim = add(Fact::confirmation, when.end, scene_.lead, Role::leader);
    claim.nodes = std::move(in_time);
    set_quorum(claim, voters, steps_.log.timeline(), when.begin);
  }
  return is_granted;
}

void ClaimFinder::add_read() {
  scene_.has_cost = scene_.phase == 3;
  if (scene_.phase == 3) {
    return;
  }
  bool is_explained = false;
  if (const Message* const query = add_hops(Event::read_query, MessageKind::read_query)) {
    const Message* const grant = add_arrivals(Event::read_grant, MessageKind::read_grant);
    const bool is_granted = grant != nullptr && grant->from == query->to;
    scene_.lead = query->to;
    is_explained = add_confirmation({query->arrived_at.value_or(INT64_MAX),
                                     is_granted ? grant->sent_at() : steps_.at_server.end},
                                    is_granted);
  } else {
    const Interval at_last{steps_.requests.back()->at, steps_.at_server.end};
    const auto has_sent = [&](MessageKind kind) {
      return std::ranges::any_of(messages_, [&](const Message& each) {
        return each.kind == kind && each.from == scene_.asked && at_last.has(each.sent_at());
      });
    };
    // A follower would have sent a `read_query`, so a node that answered without one is the leader.
    const bool leads = has_sent(MessageKind::heartbeat) ||
                       (scene_.is_usual && run_.logs_steps && !has_sent(MessageKind::read_query));
    scene_.lead = leads ? scene_.asked : 0;
    is_explained = add_confirmation(at_last, scene_.has_succeeded);
  }
  scene_.has_cost = run_.logs_steps && scene_.lead != 0 && (is_explained || !scene_.has_succeeded);
}

// --- catching up, ballots and failures during an operation ---------------------------------------

/// Whether `node` has received a request of the operation by `at`, and has not answered it yet.
bool ClaimFinder::is_waiting(std::uint32_t node, Micros at) const {
  return at <= steps_.at_server.end &&
         std::ranges::any_of(steps_.requests, [&](const Step* request) {
           return request->node == node && request->at <= at &&
                  !answers_within(node, {request->at, at - 1});
         });
}

bool ClaimFinder::answers_within(std::uint32_t node, const Interval& when) const {
  return std::ranges::any_of(
      steps_.answers, [&](const Step* each) { return each->node == node && when.has(each->at); });
}

/// Adds the messages by which a lagging replica catches up before it can answer. In Raft the
/// replica refuses an append, and the leader then sends earlier entries.
void ClaimFinder::add_fetches() {
  std::map<std::uint32_t, std::uint64_t> refused;  // the index that each follower lacks
  for (const Message& each : messages_) {
    Claim claim = claim_of(steps_.log.message_with_reason(*each.line).value_or(each));
    const bool repairs = each.kind == MessageKind::append_entries && refused.contains(each.to) &&
                         each.indexes.first <= refused[each.to];
    const bool refuses = claim.reason == Reason::mismatch;
    if (!is_waiting(repairs ? each.to : refuses ? each.from : each.fetcher(), each.sent_at())) {
      continue;
    }
    if (refuses) {
      refused[each.from] = each.indexes.last;
    } else if (!repairs) {
      // Omit the index, or it would be shown as another attempt of this operation.
      claim.first = claim.last = 0;
    }
    scene_.is_usual = false;
    add_once(std::move(claim));
  }
}

/// Adds the prepare and promise messages of Paxos with --leader none. In that mode, a proposer
/// starts a ballot whenever its own clients need one.
void ClaimFinder::add_ballots() {
  std::map<std::string_view, Micros> ballots;
  for (const Message& message : messages_) {
    const auto ballot = ballots.find(message.round);
    // A prepare that only its receiver has logged was sent before the request.
    if (message.kind == MessageKind::prepare && message.line->id == Event::send &&
        is_waiting(message.from, message.sent_at())) {
      const Micros begin = ballots.emplace(message.round, message.sent_at()).first->second;
      // The proposer's own promise and own copy take two syncs, or share one.
      if (const Step* const sync = count_sync(message.from, {begin, steps_.at_server.end})) {
        count_sync(message.from, {sync->at + 1, steps_.at_server.end});
      }
    } else if (message.kind == MessageKind::promise && ballot != ballots.end()) {
      count_sync(message.from, {ballot->second, message.sent_at()});
    } else if (message.kind != MessageKind::refused || ballot == ballots.end()) {
      continue;
    }
    add_once(claim_of(message));
  }
  for (const Step& step : steps_.window) {
    if ((step.id == Event::adopt || step.id == Event::follow) && is_waiting(step.node, step.at)) {
      add_once(claim_of_election(step));
    } else if (step.id == Event::leader && ballots.contains(step.round)) {
      // In the simulator, the proposer's `accept` messages have the same time.
      add(claim_of_victory(step, steps_.log.cluster(), ballots[step.round])).shown_at = step.at - 1;
    }
  }
}

void ClaimFinder::add_once(Claim claim) {
  if (std::ranges::none_of(scene_.claims, [&claim](const Claim& each) {
        return each.fact == claim.fact && each.at == claim.at && each.from == claim.from &&
               each.to == claim.to && each.number == claim.number && each.last == claim.last;
      })) {
    add(std::move(claim));
  }
}

/// Adds the dead roles that the operation needs: any role at the nodes that handle it, and the
/// voting roles at the other nodes.
void ClaimFinder::add_failures() {
  for (const Trouble& failure : steps_.log.timeline().troubles(steps_.at_server)) {
    const Role role = failure.fault.role;
    const bool votes = role == Role::acceptor || role == Role::participant || role == Role::raft;
    const bool is_own =
        failure.node == scene_.asked && role != Role::proposer && role != Role::coordinator;
    const Claim* const silent = first_of(scene_.claims, [&failure](const Claim& each) {
      return each.fact == Fact::silent && each.from == failure.node;
    });
    const bool matters = failure.node == scene_.lead || (is_own && !votes) ||
                         (votes && (scene_.writes || is_own || silent != nullptr));
    if (failure.is_dead_role && matters) {
      scene_.is_usual = false;
      const Micros at = std::max(failure.when.begin, steps_.at_server.begin);
      const Micros shown_at = silent == nullptr ? at : std::max(at, silent->at - 1);
      add({.fact = Fact::failed,
           .at = at,
           .from = failure.node,
           .sender = role,
           .since = failure.when.begin,
           .shown_at = shown_at});
    }
  }
}

void ClaimFinder::add_claims() {
  if (scene_.writes) {
    add_write();
  } else if (names_read_of_key(field_of(*steps_.requests.front(), "verb"))) {
    add_read();
  }
  if (scene_.is_leaderless) {
    add_ballots();
  }
  add_fetches();
  add_failures();
  scene_.syncs = static_cast<std::uint32_t>(syncs_.size());
}

void find_roles(const ClusterState& cluster, Scene& scene) {
  const auto find = [&](std::uint32_t node, Micros at, Role& role) {
    const bool has_elections = scene.phase > 3 && !scene.is_leaderless;
    const std::optional<Role> known = has_elections ? cluster.role_at(node, at) : std::nullopt;
    if (node == 0 || role != Role::replica) {
      role = node == 0 ? Role::client : role;
    } else if (known) {
      role = scene.phase == 4 && known == Role::candidate ? Role::proposer : *known;
    } else if (scene.lead != 0 && scene.phase == 3) {
      role = node == scene.lead ? Role::coordinator : Role::participant;
    } else if (scene.lead != 0 && (scene.is_usual || (scene.is_leaderless && node == scene.lead))) {
      role = node == scene.lead ? Role::leader : Role::follower;
    }
  };
  for (Claim& claim : scene.claims) {
    claim.sender =
        scene.is_leaderless && claim.fact == Fact::steps_down ? Role::proposer : claim.sender;
    find(claim.from, claim.at, claim.sender);
    if (claim.to) {
      find(*claim.to, claim.at, claim.receiver);
    }
  }
}

}  // namespace kv::logs
