#include "tools/logs/steps/fault_words.h"

#include <fmt/format.h>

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

FaultSentence sentence_about_links(const Change& change) {
  using enum Change::Kind;
  constexpr const char* heal = "`quintet ctl heal` ends it";
  switch (change.kind) {
    case cut:
      return {links_fact(change.links, "cut"), heal};
    case healing:
      return {links_fact(change.links, "about to heal")};
    case healed:
      return {links_fact(change.links, "healed")};
    case still_cut:
      return {"one fault of the network ends, but another still cuts the same links"};
    case slow:
      return {links_fact(change.links, "slow"), heal};
    case fast:
      return {links_fact(change.links, "fast again")};
    case storm:
      return {"a storm delays messages on all links", heal};
    case storm_over:
      return {"the storm on the links is over"};
    default:
      return {"all links are healed"};
  }
}

FaultSentence sentence_about(const Change& change) {
  using enum Change::Kind;
  const std::string node = fmt::format("node {}", change.node);
  const auto ctl = [&change](std::string_view verb, std::string_view rest) {
    return fmt::format("`quintet ctl {} {}{}", verb, change.node, rest);
  };
  const bool is_all = change.role == Role::all;
  switch (change.kind) {
    case up:
      return {node + " is up"};
    case down:
      return {node + " is down", change.ends_by_itself ? "" : ctl("restart", "` starts it")};
    case paused:
      return {node + " is paused",
              change.ends_by_itself ? "it wakes by itself" : ctl("resume", "` wakes it")};
    case resumed:
      return {node + " is resumed"};
    case added:
      return {node + " is a member, with a new disk"};
    case removed:
      return {node + " is removed"};
    case memory_lost:
      return {node + " has lost all data, which was only in its memory", "phase 3 adds disks"};
    case data_lost:
      return {node + " has lost its disk, and all data with it"};
    case disk_lost:
      return {node + " has lost its disk",
              ctl("kill", fmt::format("`, then `replace {}`", change.node))};
    case disk_damaged:
      return {node + ": its disk has lost or damaged data"};
    case disk_full:
      return {node + ": its disk is full", "free some space on that disk"};
    case disk_has_room:
      return {node + ": its disk has space again"};
    case role_stopped:
      return {
          fmt::format("{}: its {} stay{} down", node, role_as_noun(change.role), is_all ? "" : "s"),
          ctl("restart",
              fmt::format(" {}` starts {}", name_of(change.role), is_all ? "them" : "it"))};
    case role_died:
      return {fmt::format("{}: its {} failed", node, role_as_noun(change.role))};
    case role_born:
      return {fmt::format("{}: its {} restarted", node, role_as_noun(change.role))};
    case fault_begins:
    case fault_ends:
      return {fmt::format("{}: a fault {}: {}", node,
                          change.kind == fault_begins ? "begins" : "ends", escaped(change.text))};
    default:
      return sentence_about_links(change);
  }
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

std::vector<Scene> FaultWords::tell(const Step& step, std::span<const Change> changes,
                                    const RunLog& log) {
  if (step.id == Event::cluster_started) {
    *this = {};
  }
  std::vector<Scene> out = sum_up(step.id == Event::cluster_stopping ? INT64_MAX : step.at);
  const bool is_of_role = step.id == Event::role_died || step.id == Event::role_born;
  bool is_silent = !changes.empty();
  for (const Change& change : changes) {
    if (!is_summed_up(change, step.at, out)) {
      is_silent = false;
      out.push_back(scene_with(Scene::Kind::fault, sentence_about(change)));
      out.back().change = change;
    }
  }
  if (!changes.empty() || step.id == Event::cluster_ready || step.id == Event::link_healed ||
      step.id == Event::remembers_nothing) {
    tell_consequences(log, is_silent, out);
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
bool FaultWords::is_summed_up(const Change& change, Micros at, std::vector<Scene>& out) {
  if (!change.is_random) {
    return false;
  }
  if (change.kind == Change::Kind::role_born) {
    return told_dead_.erase({change.node, change.role}) == 0;
  }
  if (++random_failures_ <= random_failures_max) {
    told_dead_.emplace(change.node, change.role);
    return false;
  }
  if (random_failures_ == random_failures_max + 1) {
    summed_up_at_ = at;
    out.push_back(scene_with(Scene::Kind::role, {"roles keep failing at random: from here on, you "
                                                 "see a failure in the write that it affects"}));
  }
  ++untold_failures_[change.role];
  return true;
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
void FaultWords::tell_consequences(const RunLog& log, bool is_silent, std::vector<Scene>& out) {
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

std::string FaultWords::tell_warning(std::uint32_t node, std::string_view line) const {
  const std::size_t name_ends = line.find(": ");
  const std::string text{name_ends == line.npos ? line : line.substr(name_ends + 2)};
  return text.empty() || advice_.contains({node, text})
             ? ""
             : fmt::format("node {}: {}", node, escaped(text));
}

}  // namespace kv::logs
