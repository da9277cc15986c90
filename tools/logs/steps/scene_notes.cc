#include "tools/logs/steps/scene_notes.h"

#include <fmt/format.h>

#include "common/core/joined.h"
#include "tools/logs/steps/scene_text.h"
#include "tools/logs/steps/step_words.h"

namespace kv::logs {
namespace {

/// The sampling begins after the scenes have examined this many lines, which takes about a second.
constexpr std::size_t free_lines = 1'000'000;

std::string reason_to_answer(const Scene& read) {
  const std::string reason =
      std::ranges::contains(read.claims, Fact::confirmation, &Claim::fact)
          ? fmt::format("a majority has confirmed that node {} {}", read.lead,
                        read.is_leaderless ? "has the highest ballot" : "still leads")
          : fmt::format("node {} leads by a lease, or as the only member", read.lead);
  return reason + (read.lead == read.asked ? "" : ", and this node has caught up with it");
}

void add_notes(const Scene& scene, SceneNotes& notes) {
  for (const Claim& claim : scene.claims) {
    if (claim.fact == Fact::failed) {
      notes.failures.emplace(claim.from, claim.since);
    } else if (claim.fact == Fact::read && scene.has_cost) {
      notes.reads[{claim.from, claim.at}] = reason_to_answer(scene);
    } else if (scene.phase == 5 && claim.message == MessageKind::forward_reply && claim.cost > 1) {
      notes.resent_replies[scene.op] = claim.cost - 1;
    } else if (claim.cost > 0 &&
               (claim.name == "heartbeat" || claim.message == MessageKind::confirmed)) {
      const SceneRow row = row_of(claim, scene);
      notes.heartbeats[{claim.from, claim.number, claim.at}] =
          claim.fact == Fact::news ? row.facts + " is chosen" : row.remark;
    }
  }
}

}  // namespace

SceneNotes notes_of(const RunLines& run) {
  SceneNotes notes{.heading = {std::string{phase_words(run.facts.phase).title}}};
  if (run.facts.phase <= 2) {
    return notes;
  }
  StepsText steps;
  bool has_letters = false;
  read_scenes(run.lines, SceneReader{free_lines}, [&](const Scene& scene) {
    add_notes(scene, notes);
    has_letters = has_letters || !steps.of(scene).empty();
  });
  std::set<std::string> letters;
  for (const std::uint32_t node : nodes_up_to(run.facts.nodes)) {
    letters.insert(fmt::format("{} is node {}", steps.letter_of(node), node));
  }
  if (has_letters) {
    notes.heading.push_back("In steps.txt, " + joined(letters, ", ") + ".");
  }
  if (run.facts.phase >= 4) {
    notes.heading.emplace_back(
        "A decision needs only a majority, but more replies may precede it.");
    notes.heading.emplace_back("Not shown: the regular heartbeats, which also spread decisions.");
  }
  return notes;
}

}  // namespace kv::logs
