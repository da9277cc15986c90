#include "tools/logs/model/fault.h"

#include <algorithm>
#include <array>
#include <vector>

#include "tools/logs/files/log_lines.h"

namespace kv::logs {
namespace {

// Both arrays are in the order of their enumerations, Role and Fault::Kind.
constexpr std::array<std::string_view, 12> role_names{
    "replica", "client", "coordinator", "participant", "proposer", "acceptor",
    "learner", "leader", "follower",    "candidate",   "raft",     "all"};
constexpr std::array<std::string_view, 10> fault_kind_names{
    "", "crash", "pause", "kill", "cut", "partition", "slow", "storm", "disk", "busy"};

/// Returns the first enumerator if the name is unknown.
template <typename Enum, std::size_t size>
Enum enumerator_named(const std::array<std::string_view, size>& names, std::string_view name) {
  const auto* const found = std::ranges::find(names, name);
  return static_cast<Enum>(found == names.end() ? 0 : found - names.begin());
}

std::uint32_t node_named(std::string_view word) {
  return static_cast<std::uint32_t>(number_of(word).value_or(0));
}

/// Returns all links between different groups of a partition such as "1,2|3,4,5".
NodeLinks links_between_groups(std::string_view groups) {
  NodeLinks links;
  NodeSet earlier;
  while (!groups.empty()) {
    NodeSet group = nodes_in_field(take_item(groups, '|'));
    for (const std::uint32_t one : group) {
      for (const std::uint32_t other : earlier) {
        links.insert({{one, other}, {other, one}});
      }
    }
    earlier.merge(group);
  }
  return links;
}

}  // namespace

std::string_view name_of(Role role) {
  return role_names.at(static_cast<std::size_t>(role));
}

Role role_named(std::string_view name) {
  return enumerator_named<Role>(role_names, name);
}

Fault fault_from_text(std::uint32_t node, std::string_view what) {
  Fault fault{.kind = enumerator_named<Fault::Kind>(fault_kind_names, take_item(what, ' ')),
              .node = node};
  const std::string_view first = take_item(what, ' ');
  if (fault.kind == Fault::Kind::kill) {
    fault.role = role_named(first);
  } else if (fault.kind == Fault::Kind::partition) {
    fault.links = links_between_groups(first);
  } else if (fault.kind == Fault::Kind::cut || fault.kind == Fault::Kind::slow) {
    const std::string_view second = take_item(what, ' ');
    const std::uint32_t from = node == 0 ? node_named(first) : node;
    const std::uint32_t to = node_named(second == "to" ? take_item(what, ' ') : second);
    if (from != 0 && to != 0 && from != to) {
      fault.links = second == "to" ? NodeLinks{{from, to}} : NodeLinks{{from, to}, {to, from}};
    }
  }
  return fault;
}

Fault fault_in(std::string_view fields) {
  const std::string what = text_in(fields, "what");
  Fault fault = fault_from_text(static_cast<std::uint32_t>(number_in(fields, "on")),
                                what.empty() ? text_in(fields, "fault") : what);
  if (const auto links = find_field(fields, "links")) {
    fault.links = links_in_field(*links);
  }
  if (const auto role = find_field(fields, "role")) {
    fault.role = role_named(*role);
  }
  return fault;
}

NodeSet nodes_in_field(std::string_view field) {
  NodeSet nodes;
  while (!field.empty()) {
    nodes.insert(node_named(take_item(field, ',')));
  }
  nodes.erase(0);
  return nodes;
}

NodeLinks links_in_field(std::string_view field) {
  NodeLinks links;
  while (!field.empty()) {
    std::string_view link = take_item(field, ',');
    const std::uint32_t from = node_named(take_item(link, '>'));
    if (const std::uint32_t to = node_named(link); from != 0 && to != 0 && from != to) {
      links.emplace(from, to);
    }
  }
  return links;
}

}  // namespace kv::logs
