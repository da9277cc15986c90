#include "tools/logs/steps/link_words.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <vector>

#include "common/core/joined.h"
#include "common/core/transformed.h"

namespace kv::logs {
namespace {

/// A sentence names at most this many sides of a partition, because more don't fit into a line.
constexpr std::size_t sides_named_max = 3;

/// Returns "nodes 1, 2, 3". The list has no "and", because that word separates the sides.
std::string side_text(const NodeSet& nodes) {
  return (nodes.size() == 1 ? "node " : "nodes ") + joined(nodes, ", ");
}

/// Returns the sides of a partition, if `links` are exactly the links between different sides, in
/// both directions. Otherwise returns an empty list.
std::vector<NodeSet> sides_of(const NodeLinks& links, const NodeSet& nodes) {
  std::map<std::uint32_t, NodeSet> targets_of;
  for (const auto& [from, to] : links) {
    targets_of[from].insert(to);
  }
  std::map<NodeSet, NodeSet> by_targets;
  for (const std::uint32_t from : nodes) {
    by_targets[targets_of[from]].insert(from);
  }
  std::vector<NodeSet> sides;
  for (const auto& [targets, side] : by_targets) {
    if (targets.size() + side.size() != nodes.size()) {
      return {};
    }
    sides.push_back(side);
  }
  std::ranges::sort(sides);
  return sides;
}

}  // namespace

std::string node_text(std::uint32_t node) {
  return "node " + std::to_string(node);
}

std::string nodes_text(const NodeSet& nodes) {
  std::string text = side_text(nodes);
  const std::size_t last_comma = text.rfind(',');
  return last_comma == text.npos ? text : text.replace(last_comma, 1, " and");
}

std::string links_fact(const NodeLinks& links, std::string_view state) {
  if (links.empty()) {
    return fmt::format("some links are {}", state);
  }
  NodeSet senders;
  NodeSet receivers;
  NodeLinks pairs;
  for (const auto& [from, to] : links) {
    senders.insert(from);
    receivers.insert(to);
    pairs.emplace(std::min(from, to), std::max(from, to));
  }
  const auto fact = [&pairs, state](const std::string& where) {
    return pairs.size() == 1 ? fmt::format("the link {} is {}", where, state)
                             : fmt::format("the links {} are {}", where, state);
  };
  if (links.size() == senders.size() * receivers.size()) {
    return fact("from " + side_text(senders) + " to " + side_text(receivers));
  }
  NodeSet nodes = senders;
  nodes.insert(receivers.begin(), receivers.end());
  const std::vector<NodeSet> sides = sides_of(links, nodes);
  NodeSet alone;
  for (const NodeSet& side : sides) {
    if (side.size() == 1) {
      alone.insert(*side.begin());
    }
  }
  if (sides.size() > sides_named_max && alone.size() + 1 >= sides.size()) {
    return fmt::format("all links of {} are {}", nodes_text(alone), state);
  }
  if (sides.empty() || sides.size() > sides_named_max) {
    return fmt::format("{} links among {} are {}", pairs.size(), nodes_text(nodes), state);
  }
  return fact("between " + joined(transformed(sides, side_text), " and "));
}

}  // namespace kv::logs
