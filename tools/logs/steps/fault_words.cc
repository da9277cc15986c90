#include "tools/logs/steps/fault_words.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/core/joined.h"
#include "common/core/quorum.h"
#include "common/core/transformed.h"
#include "common/core/utf8.h"
#include "tools/logs/files/log_lines.h"
#include "tools/logs/steps/link_words.h"

namespace kv::logs {
namespace {

constexpr std::size_t advice_kept_max = 1000;

struct FaultSentence {
  std::string fact;
  std::string advice{};
};

/// Returns a role's name for use in a sentence. Only `raft` and `all` are not nouns already.
std::string role_as_noun(Role role) {
  return role == Role::raft  ? "raft role"
         : role == Role::all ? "roles"
                             : std::string{name_of(role)};
}

struct ChangeWords {
  Change::Kind kind;
  std::string_view fact;
  std::string_view advice{};
};

/// {0} is the node, {1} its role, {2} the start of a sentence about links, and {3} a fault's text.
const ChangeWords& words_for(const Change& change) {
  using enum Change::Kind;
  constexpr std::string_view heal = "`quintet ctl heal` ends it";
  static constexpr ChangeWords all[] = {
      {up, "node {0} is up"},
      {down, "node {0} is down", "`quintet ctl restart {0}` starts it"},
      {paused, "node {0} is paused", "`quintet ctl resume {0}` wakes it"},
      {resumed, "node {0} is resumed"},
      {added, "node {0} is a member, with a new disk"},
      {removed, "node {0} is removed"},
      {memory_lost, "node {0} has lost all data, which was only in its memory",
       "phase 3 adds disks"},
      {data_lost, "node {0} has lost its disk, and all data with it"},
      {disk_lost, "node {0} has lost its disk", "`quintet ctl kill {0}`, then `replace {0}`"},
      {disk_damaged, "node {0}: its disk has lost or damaged data"},
      {disk_full, "node {0}: its disk is full", "free some space on that disk"},
      {disk_has_room, "node {0}: its disk has space again"},
      {role_stopped, "node {0}: its {1} stays down", "`quintet ctl restart {0} {1}` starts it"},
      {role_died, "node {0}: its {1} failed"},
      {role_born, "node {0}: its {1} restarted"},
      {cut, "{2}cut", heal},
      {healing, "{2}about to heal"},
      {healed, "{2}healed"},
      {still_cut, "one fault of the network ends, but another still cuts the same links"},
      {slow, "{2}slow", heal},
      {fast, "{2}fast again"},
      {storm, "a storm delays messages on all links", heal},
      {storm_over, "the storm on the links is over"},
      {all_healed, "all links are healed"},
      {fault_begins, "node {0}: a fault begins: {3}"},
      {fault_ends, "node {0}: a fault ends: {3}"}};
  static_assert(std::size(all) == static_cast<std::size_t>(fault_ends) + 1);
  static constexpr ChangeWords all_stopped{role_stopped, "node {0}: its roles stay down",
                                           "`quintet ctl restart {0} all` starts them"};
  return change.kind == role_stopped && change.role == Role::all
             ? all_stopped
             : *std::ranges::find(all, change.kind, &ChangeWords::kind);
}

FaultSentence sentence_about(const Change& change) {
  const auto filled = [&change](std::string_view text, std::string_view role) {
    return fmt::format(fmt::runtime(text), change.node, role, links_fact(change.links, ""),
                       escaped(change.text));
  };
  const ChangeWords& words = words_for(change);
  const std::string_view by_itself =
      change.kind == Change::Kind::paused ? "it wakes by itself" : "";
  return {filled(words.fact, role_as_noun(change.role)),
          filled(change.ends_by_itself ? by_itself : words.advice, name_of(change.role))};
}

FaultSentence sentence_about(const Availability& state) {
  using enum Availability::Kind;
  const std::string role = role_as_noun(state.role);
  const std::string share = fmt::format("{} of {}", state.count, state.members);
  switch (state.kind) {
    case writes:
      break;
    case maybe:
      return {"writes may continue, unless a faulty disk or thread delays them"};
    case too_few_for_all:
      return {fmt::format("writes stop: two-phase commit needs all {} {}s, and has {}",
                          state.members, role, state.count)};
    case no_coordinator_reaches_all:
    case some_coordinators_cut:
      return {fmt::format("{}writes stop: a coordinator must reach all {} replicas",
                          state.stops_all_writes() ? "" : "some ", state.members)};
    case some_coordinators_dead:
      return {"some writes stop: those that need the coordinator of " + nodes_text(state.nodes)};
    case no_majority:
      return {fmt::format("writes stop: no majority, with {} {}s", share, role)};
    case no_reach:
      return {
          fmt::format("writes stop: no replica reaches a majority of {}", majority(state.members))};
    case no_role:
      return {fmt::format("writes stop: no {} runs", role)};
    case disks_lost:
      return {"the cluster cannot recover: " + share + " disks are lost",
              "restore a backup, or start empty with --fresh"};
    case memories_lost:
      return {"the cluster cannot recover: " + share + " diskless acceptors lost all data",
              "run with --fresh"};
  }
  return {"writes can continue"};
}

Scene scene_with(Scene::Kind kind, FaultSentence sentence) {
  return {.kind = kind,
          .title = std::move(sentence.fact),
          .postscript = sentence.advice.empty() ? "" : ": " + sentence.advice};
}

}  // namespace

std::vector<Scene> FaultWords::describe(const Step& step, std::span<const Change> changes,
                                        const RunLog& log, bool matters) {
  std::vector<Scene> out = sum_up(step.id == Event::cluster_stopping ? INT64_MAX : step.at);
  const bool is_of_role = step.id == Event::role_died || step.id == Event::role_born;
  bool is_silent = !changes.empty();
  for (const Change& change : changes) {
    if (!is_summed_up(change, step.at, matters, out)) {
      is_silent = false;
      out.push_back(scene_with(Scene::Kind::fault, sentence_about(change)));
      out.back().change = change;
    }
  }
  if (!changes.empty() || step.id == Event::cluster_ready || step.id == Event::link_healed ||
      step.id == Event::remembers_nothing) {
    describe_consequences(log, is_silent, out);
  }
  if (step.id == Event::advice) {
    if (advice_.size() >= advice_kept_max) {
      advice_.clear();
    }
    advice_.emplace(step.node, text_in(step.rest, "why"));
    if (std::string warning = warning_of(step, log); !warning.empty()) {
      out.push_back(scene_with(Scene::Kind::warning, {std::move(warning)}));
    }
  }
  for (Scene& scene : out) {
    scene.at = step.at;
    scene.kind = is_of_role && scene.kind == Scene::Kind::fault ? Scene::Kind::role : scene.kind;
  }
  return out;
}

/// Whether this change gets no sentence of its own, and is at most counted for the summary of
/// random failures. A role's restart gets a sentence only if its failure got one.
bool FaultWords::is_summed_up(const Change& change, Micros at, bool matters,
                              std::vector<Scene>& out) {
  if (!change.is_random) {
    return false;
  }
  if (change.kind == Change::Kind::role_born) {
    return told_dead_.erase({change.node, change.role}) == 0;
  }
  if (++random_failures_ == random_failures_max + 1) {
    summed_up_at_ = at;
    out.push_back(scene_with(Scene::Kind::role, {"roles keep failing at random: from here on, you "
                                                 "see a failure in the write that it affects"}));
  }
  // The sum also counts the failures that matter, so that it is the same in every text.
  if (random_failures_ > random_failures_max) {
    ++untold_failures_[change.role];
    if (!matters) {
      return true;
    }
  }
  told_dead_.emplace(change.node, change.role);
  return false;
}

std::vector<Scene> FaultWords::sum_up(Micros at) {
  if (untold_failures_.empty() || at - summary_interval < summed_up_at_) {
    return {};
  }
  const auto text_of = [](const auto& each) {
    return fmt::format("{} {} failure{}", each.second, name_of(each.first),
                       each.second == 1 ? "" : "s");
  };
  Scene scene =
      scene_with(Scene::Kind::role,
                 {"meanwhile, at random: " +
                  joined(transformed(std::exchange(untold_failures_, {}), text_of), " and ")});
  scene.at = summed_up_at_ = at;
  return {std::move(scene)};
}

/// Adds a sentence if the cluster's ability to write has changed. `is_silent` means that the cause
/// of the change got no sentence of its own. In that case, a sentence is added only if that ability
/// has improved, or if the cluster cannot recover.
void FaultWords::describe_consequences(const RunLog& log, bool is_silent, std::vector<Scene>& out) {
  const std::optional<Availability> now = log.cluster().availability();
  if (!now || *now == told_ || told_.is_final() ||
      (now->kind == Availability::Kind::maybe && told_.kind == Availability::Kind::writes)) {
    return;
  }
  const bool is_better = now->kind == Availability::Kind::writes ||
                         (told_.stops_all_writes() && !now->stops_all_writes());
  if (!is_silent || is_better || now->is_final()) {
    told_ = *now;
    out.push_back(scene_with(Scene::Kind::fault, sentence_about(told_)));
    out.back().availability = told_;
    if (told_.kind == Availability::Kind::no_majority && told_.role == Role::acceptor) {
      const NodeSet running = log.cluster().running_with(Role::acceptor);
      NodeSet dead = log.cluster().members().now();
      std::erase_if(dead, [&running](std::uint32_t node) { return running.contains(node); });
      out.back().postscript = ": the cluster lacks the acceptors of " + nodes_text(dead);
    }
  }
}

/// Turns an `advice` line of a replica into a warning. Returns an empty string if the advice would
/// mislead: a replica knows only that its peers don't answer, while the cluster's log shows the
/// real cause. Advice about a single peer is dropped, because it names flags and ports that the
/// user did not choose.
std::string FaultWords::warning_of(const Step& advice, const RunLog& log) const {
  const ClusterState& cluster = log.cluster();
  const std::string_view about = field_of(advice, "about");
  const bool is_over = !field_of(advice, "over").empty();
  const NodeSet missing = nodes_in_field(text_in(advice.rest, "missing"));
  const NodeSet running = cluster.running_with(Role::replica);
  // In two-phase commit, all replicas log the same advice about missing peers. Drop that advice if
  // an earlier sentence has said that writes stop. Show the line that withdraws the advice only for
  // the first running replica.
  const bool is_echo = advice.phase == 3 && about == "quorum" &&
                       (is_over ? !running.empty() && advice.node != *running.begin()
                                : !missing.empty() && told_.kind != Availability::Kind::writes &&
                                      told_.kind != Availability::Kind::some_coordinators_dead);
  if (about.empty() || about == "replica" || is_echo || cluster.is_stopping() ||
      (about == "callers" && cluster.has_faulty_links()) ||
      (about == "disk" && !is_over && !cluster.is_voter(advice.node))) {
    return {};
  }
  if (!missing.empty() && (cluster.has_faulty_links() || told_.is_final())) {
    return fmt::format("node {}: {}, because it cannot reach {}", advice.node,
                       advice.phase == 3 ? "no writes" : "no majority", nodes_text(missing));
  }
  return fmt::format("node {}: {}", advice.node, escaped(text_in(advice.rest, "why")));
}

std::string FaultWords::describe_warning(std::uint32_t node, std::string_view line) const {
  const std::size_t name_ends = line.find(": ");
  const std::string text{name_ends == line.npos ? line : line.substr(name_ends + 2)};
  return text.empty() || advice_.contains({node, text})
             ? ""
             : fmt::format("node {}: {}", node, escaped(text));
}

}  // namespace kv::logs
