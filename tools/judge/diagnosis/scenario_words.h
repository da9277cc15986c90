// Tells a scenario's faults with the names and the clock of the judged program.
#pragma once

#include <string>
#include <string_view>

namespace kv::judge {

/// "500ms cut leader 2 (node 1)" becomes "cut leader n1 (n0)". The scenario's time goes, because it
/// counts from the first fault.
std::string scenario_words(std::string_view words);

}  // namespace kv::judge
