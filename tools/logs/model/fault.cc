#include "tools/logs/model/fault.h"

#include <algorithm>
#include <array>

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

}  // namespace

std::string_view name_of(Role role) {
  return role_names.at(static_cast<std::size_t>(role));
}

Role role_named(std::string_view name) {
  return enumerator_named<Role>(role_names, name);
}

Fault fault_in(std::string_view fields) {
  const std::string what = text_in(fields, find_field(fields, "what") ? "what" : "fault");
  std::string_view words = what;  // "kill acceptor of 2"
  Fault fault{.kind = enumerator_named<Fault::Kind>(fault_kind_names, take_item(words, ' ')),
              .node = static_cast<std::uint32_t>(number_in(fields, "on"))};
  if (fault.kind == Fault::Kind::kill) {
    fault.role = role_named(find_field(fields, "role").value_or(take_item(words, ' ')));
  }
  for (std::string_view links = find_field(fields, "links").value_or(""); !links.empty();) {
    std::string_view link = take_item(links, ',');
    const std::uint32_t from = node_named(take_item(link, '>'));
    if (const std::uint32_t to = node_named(link); from != 0 && to != 0 && from != to) {
      fault.links.emplace(from, to);
    }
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

}  // namespace kv::logs
