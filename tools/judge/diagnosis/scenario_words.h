// Rewords a scenario's faults with the node names that the judged program sees.
#pragma once

#include <string>
#include <string_view>

namespace kv::judge {

/// "500ms cut leader 2 (node 1)" becomes "cut leader n1 (n0)". The time is dropped, because a
/// scenario counts time from the first fault, but the judge counts it from the start of the run.
std::string scenario_words(std::string_view words);

}  // namespace kv::judge
