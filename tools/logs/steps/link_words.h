// Describes sets of nodes, and the network links between them, in English.
#pragma once

#include <string>
#include <string_view>

#include "tools/logs/model/fault.h"

namespace kv::logs {

std::string node_text(std::uint32_t node);
/// Returns a text such as "node 2" or "nodes 1, 2 and 3".
std::string nodes_text(const NodeSet& nodes);

/// Returns a sentence such as "the links between nodes 1, 2 and nodes 3, 4, 5 are cut", where "cut"
/// is `state`. If the links can't be described by a few groups of nodes, the sentence gives their
/// number instead.
std::string links_fact(const NodeLinks& links, std::string_view state);

}  // namespace kv::logs
