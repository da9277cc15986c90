// Compares the scenes of a run with what has really happened.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "tests/claims/truth.h"
#include "tools/logs/steps/scene.h"

namespace kv::claims {

struct Untruth {
  std::string rule;  // snake_case
  std::string detail;
  const logs::Scene* scene = nullptr;
};

/// The first thing that a scene says, and that is not so.
std::optional<Untruth> find_false_claim(std::span<const logs::Scene> scenes, const Truth& truth);

/// The same for the printed rows, at the terminal and in steps.txt: their counts and costs, their
/// order, and the order of the scenes.
std::optional<Untruth> find_false_row(std::span<const logs::Scene> scenes, const Truth& truth);

/// The first thing that a student must be told, and that no scene has.
std::optional<Untruth> find_untold_event(std::span<const logs::Scene> scenes, const Truth& truth);

/// The first line of server.txt that is not so, or the first line that it lacks.
std::optional<Untruth> find_false_line(std::span<const std::string> text, const Truth& truth);

}  // namespace kv::claims
