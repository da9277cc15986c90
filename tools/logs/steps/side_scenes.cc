#include "tools/logs/steps/side_scenes.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tools/logs/files/log_lines.h"

namespace kv::logs {
namespace {

constexpr std::size_t terms_max = 64;
constexpr const char* catch_up_title = "a replica catches up";

/// Whether this kind of claim is so frequent that a scene may show only some of them. All other
/// claims are rare, and always shown.
bool is_routine(const Claim& claim) {
  return claim.fact == Fact::message || claim.fact == Fact::decision || claim.fact == Fact::abort;
}

std::string title_of_side_scene(const Scene& scene, StepTopic topic) {
  const auto has = [&](Fact fact) {
    return std::ranges::contains(scene.claims, fact, &Claim::fact);
  };
  if (has(Fact::commits_at_last) || has(Fact::aborts_at_last)) {
    return "a blocked transaction ends";
  }
  const bool elects = std::ranges::any_of(scene.claims, [](const Claim& each) {
    return each.fact == Fact::wins || each.fact == Fact::adopts || each.fact == Fact::split_vote ||
           each.message == MessageKind::prepare || each.message == MessageKind::pre_vote ||
           each.message == MessageKind::request_vote;
  });
  return has(Fact::blocked)            ? "a transaction is blocked"
         : elects                      ? "an election"
         : has(Fact::steps_down)       ? "a leader steps down"
         : topic == StepTopic::members ? "the replicas agree on who is a member"
         : topic == StepTopic::catch_up || has(Fact::truncates) ? catch_up_title
                                                                : "between the replicas";
}

}  // namespace

bool SideScenes::is_copy(const Message& message) {
  if (message.round.empty() && message.indexes.last == 0) {
    return false;  // the line has too few fields to recognize a resend
  }
  if (sent_.size() >= remembered_max) {
    sent_.clear();
  }
  const auto [known, is_new] = sent_.try_emplace(
      fmt::format("{} {} {} {} {} {}", message.from, message.to, static_cast<int>(message.kind),
                  message.round, message.indexes.first, message.indexes.last),
      0);
  const Micros before = std::exchange(known->second, message.sent_at());
  return !is_new && message.sent_at() - before < copy_within;
}

void SideScenes::add(Claim claim, StepTopic topic) {
  if (!open_) {
    open_ = {.kind = Scene::Kind::messages, .at = claim.at, .title = {}};
    topic_ = StepTopic::other;
    election_messages_ = other_messages_ = 0;
  }
  last_at_ = claim.at;
  topic_ = std::min(topic_, topic);
  claim.cost = 0;
  if (is_routine(claim) &&
      (topic <= StepTopic::members ? ++election_messages_ > election_messages_max
                                   : ++other_messages_ > other_messages_max)) {
    ++open_->left_out;
  } else {
    open_->claims.push_back(std::move(claim));
  }
}

void SideScenes::add(const Message& message, bool operation_runs) {
  const bool decides = message.kind == MessageKind::commit || message.kind == MessageKind::abort;
  const bool unblocks = decides && blocked_.contains({message.to, std::string{message.round}});
  const bool is_in_operation = message.topic == StepTopic::operation && operation_runs && !unblocks;
  // Two kinds of messages would only distract, and are left out. The first kind lets a Paxos
  // candidate catch up during an election. The second is Raft's `appended` while no scene is open,
  // because that message then only answers a heartbeat.
  const bool is_aside = open_
                            ? message.topic == StepTopic::catch_up && topic_ == StepTopic::election
                            : message.kind == MessageKind::appended;
  if (message.topic != StepTopic::idle && !is_copy(message) && !is_in_operation && !is_aside) {
    add(claim_of(message),
        message.reason == Reason::mismatch ? StepTopic::catch_up : message.topic);
  }
}

void SideScenes::add(const Step& step, const RunLog& log, bool operation_runs) {
  const bool steps_down = (step.id == Event::step_down || step.id == Event::follow) &&
                          log.cluster().leads(step.node) && !log.facts().is_leaderless;
  if (steps_down && claim_of_election(step).reason == Reason::no_majority) {
    add_dead_voters(step, log);
  }
  if (steps_down || step.id == Event::adopt || step.id == Event::truncate) {
    add(claim_of_election(step), step.id == Event::adopt ? StepTopic::election : StepTopic::other);
  } else if (step.id == Event::pre_candidate || step.id == Event::candidate) {
    add_candidacy(step);
  } else if (step.id == Event::leader && !log.facts().is_leaderless) {
    add_victory(step, log);
  } else if (step.id == Event::started || step.id == Event::start) {
    sent_.clear();  // messages to the restarted node must not be hidden as resends
  } else if (step.phase == 3 && step.duty == Duty::decides && open_ && !operation_runs) {
    const bool commits = field_of(step, "decision") == "commit";
    add(claim_of(commits ? Fact::decision : Fact::abort, step, Role::coordinator),
        StepTopic::operation);
  } else if (step.phase == 3) {
    add_doubt(step);
  }
}

/// Names the dead voters when a leader loses its majority. Most random failures of roles get no
/// sentence of their own, so a reader would otherwise not see why the majority is gone.
void SideScenes::add_dead_voters(const Step& step, const RunLog& log) {
  const Role voter = step.phase == 4 ? Role::acceptor : Role::raft;
  NodeSet dead;
  for (const Trouble& each : log.timeline().troubles({step.at - missed_for, step.at})) {
    const bool is_dead =
        each.is_dead_role ? each.fault.kills(voter) : each.fault.crashes(each.node);
    if (is_dead && dead.insert(each.node).second) {
      add({.fact = Fact::failed,
           .at = step.at,
           .from = each.node,
           .sender = voter,
           .since = each.when.begin},
          StepTopic::other);
    }
  }
}

/// Records a candidate, and reports earlier terms that ended in a split vote. A `candidate` line
/// has the new term, but a `pre_candidate` line still has the old one.
void SideScenes::add_candidacy(const Step& step) {
  const std::uint64_t term = number_in(step, "term");
  const std::uint64_t next = step.id == Event::candidate ? term : term + 1;
  for (auto& [number, earlier] : terms_) {
    if (number < next && earlier.candidates.size() > 1 && !std::exchange(earlier.is_over, true)) {
      Claim claim = claim_of(Fact::split_vote, step, Role::candidate);
      claim.round = std::to_string(number);
      claim.nodes = earlier.candidates;
      add(std::move(claim), StepTopic::election);
    }
  }
  if (step.id == Event::candidate) {
    terms_[term].candidates.insert(step.node);
  }
  if (terms_.size() > terms_max) {
    terms_.erase(terms_.begin());
  }
}

void SideScenes::add_victory(const Step& step, const RunLog& log) {
  if (step.phase == 5) {
    terms_[number_in(step, "term")].is_over = true;
  }
  if (open_ && log.facts().logs_steps) {
    add(claim_of_victory(step, log.cluster(), open_->at), StepTopic::election);
  }
}

void SideScenes::add_doubt(const Step& step) {
  if (step.id == Event::in_doubt && blocked_.size() < remembered_max &&
      blocked_.emplace(step.node, step.round).second) {
    Claim claim = claim_of(Fact::blocked, step, Role::participant);
    claim.text = text_in(step.rest, "key");
    add(std::move(claim), StepTopic::other);
  } else if ((step.id == Event::commit || step.id == Event::abort) &&
             blocked_.erase({step.node, step.round}) > 0) {
    add(claim_of(step.id == Event::commit ? Fact::commits_at_last : Fact::aborts_at_last, step,
                 Role::participant),
        StepTopic::other);
  }
}

std::optional<Scene> SideScenes::take(Micros now) {
  if (!open_ || (now - last_at_ < silence_min && now - open_->at < length_max)) {
    return std::nullopt;
  }
  std::optional<Scene> scene = std::exchange(open_, std::nullopt);
  scene->title = title_of_side_scene(*scene, topic_);
  scene->catches_up = scene->title == catch_up_title;
  if (topic_ == StepTopic::other && scene->at - shown_at_ >= repetition_interval) {
    forget();
  }
  bool is_news = false;
  for (const Claim& claim : scene->claims) {
    const bool is_new_kind = kinds_shown_.emplace(claim.message, claim.reason, claim.name).second;
    is_news = is_news || is_new_kind || !is_routine(claim);
  }
  if (!is_news) {
    return std::nullopt;
  }
  shown_at_ = scene->at;
  return scene;
}

}  // namespace kv::logs
