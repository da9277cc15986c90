// Names nodes, and the links between them, for people.
#pragma once

#include <string>
#include <string_view>

#include "tools/logs/model/fault.h"

namespace kv::logs {

/// "node 2", "nodes 1, 2 and 3".
std::string nodes_text(const NodeSet& nodes);

/// "the links between nodes 1, 2 and nodes 3, 4, 5 are " and `state`. Links that form no simple
/// shape are counted.
std::string links_fact(const NodeLinks& links, std::string_view state);

}  // namespace kv::logs
