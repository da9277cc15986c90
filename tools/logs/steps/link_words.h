// Names nodes, and the links between them, for people.
#pragma once

#include <string>
#include <string_view>

#include "tools/logs/model/fault.h"

namespace kv::logs {

/// "node 2", "nodes 1, 2 and 3".
std::string nodes_text(const NodeSet& nodes);

/// Returns a sentence such as "the links between nodes 1, 2 and nodes 3, 4, 5 are cut", which ends
/// with `state`. If the links form no simple shape, the sentence only counts them.
std::string links_fact(const NodeLinks& links, std::string_view state);

}  // namespace kv::logs
