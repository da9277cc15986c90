// Reads and writes scenarios as text, with one directive on each line. tests/scenarios/README.md
// defines the format.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/sim/scenario/duration_text.h"
#include "common/sim/scenario/scenario.h"

namespace kv::sim {

struct ScenarioError {
  std::uint32_t line = 0;  // the first line is 1
  std::string why;         // says what is wrong, and what is allowed
};

/// The parser is strict: it refuses unknown words, settings that appear twice, numbers out of
/// range, and empty texts. The target of a fault may be any word, since each protocol has its own
/// roles.
std::variant<Scenario, ScenarioError> parse_scenario(std::string_view text);

/// Parses like the function above, but also refuses unknown roles. A role is known if some phase of
/// Quintet has it, or if `more` lists it.
std::variant<Scenario, ScenarioError> parse_scenario(std::string_view text,
                                                     const std::vector<std::string_view>& more);

/// Returns a text that parse_scenario() turns into the same scenario again.
std::string format_scenario(const Scenario& scenario);

}  // namespace kv::sim
