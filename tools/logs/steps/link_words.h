// Names nodes, and the links between them, in logs and for people.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "tools/logs/steps/scene.h"

namespace kv::logs {

/// Each has one direction: from the first node to the second.
using NodeLinks = std::set<std::pair<std::uint32_t, std::uint32_t>>;

/// The field `links` of a fault: "1>2,2>1".
std::string links_field(const NodeLinks& links);
/// It skips what is no link.
NodeLinks links_in_field(std::string_view field);

/// "node 2", "nodes 1, 2 and 3".
std::string nodes_text(const NodeSet& nodes);

/// "the links between nodes 1, 2 and nodes 3, 4, 5 are " and `state`. Links that form no simple
/// shape are counted.
std::string links_fact(const NodeLinks& links, std::string_view state);

}  // namespace kv::logs
