#include "tools/logs/steps/scene_notes.h"

#include <fmt/format.h>

#include "common/core/joined.h"
#include "tools/logs/steps/scene_text.h"
#include "tools/logs/steps/step_words.h"

namespace kv::logs {
namespace {

std::string reason_to_answer(const Scene& read) {
  const bool is_confirmed = std::ranges::contains(read.claims, Fact::confirmation, &Claim::fact);
  return fmt::format(
             fmt::runtime(!is_confirmed
                              ? "node {} needs no confirmation: it has a lease, or is alone"
                          : read.is_leaderless
                              ? "a majority has confirmed that node {} has the highest ballot"
                              : "a majority has confirmed that node {} still leads"),
             read.lead) +
         (read.lead == read.asked ? "" : ", and it has applied as much as that node");
}

void add_notes(const Scene& scene, SceneNotes& notes) {
  for (const Claim& claim : scene.claims) {
    const bool confirms = claim.message == MessageKind::confirmed;
    if (claim.fact == Fact::failed) {
      notes.failures.emplace(claim.from, claim.since);
    } else if (claim.fact == Fact::read && scene.has_cost) {
      notes.reads[{claim.from, claim.at}] = reason_to_answer(scene);
    } else if (claim.cost > 0 && (confirms || claim.name == "heartbeat")) {
      notes.heartbeats.try_emplace({claim.from, claim.to.value_or(0), claim.number},
                                   row_of(claim, scene));
    }
  }
}

}  // namespace

SceneNotes notes_of(const RunLines& run) {
  SceneNotes notes;
  StepsText steps;
  const auto take = [&](const Scene& scene) {
    add_notes(scene, notes);
    if (notes.letters.empty() && !steps.of(scene).empty()) {
      std::set<std::string> letters;
      for (const std::uint32_t node : nodes_up_to(run.facts.nodes)) {
        letters.insert(fmt::format("{} is node {}", steps.letter_of(node), node));
      }
      notes.letters = joined(letters, ", ");
    }
  };
  if (run.facts.phase > 2) {
    read_scenes(run.lines, SceneReader{SceneNotes::examined_lines_max}, take);
  }
  return notes;
}

}  // namespace kv::logs
