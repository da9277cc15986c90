#include "tools/logs/model/fault.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/kv/names.h"
#include "tools/logs/files/log_lines.h"

namespace kv::logs {
namespace {

// Both arrays are in the order of their enumerations, Role and Fault::Kind.
constexpr std::array<std::string_view, 12> role_names{
    "replica", "client", "coordinator", "participant", "proposer", "acceptor",
    "learner", "leader", "follower",    "candidate",   "raft",     "all"};
constexpr std::array<std::string_view, 8> fault_kind_names{"",    "crash",     "pause", "kill",
                                                           "cut", "partition", "slow",  "storm"};

}  // namespace

std::string_view name_of(Role role) {
  return role_names.at(std::to_underlying(role));
}

Fault fault_in(std::string_view fields) {
  const std::string what = text_in(fields, find_field(fields, "what") ? "what" : "fault");
  std::string_view words = what;  // "kill acceptor of 2"
  const auto* const kind = std::ranges::find(fault_kind_names, take_item(words, ' '));
  Fault fault{.kind = static_cast<Fault::Kind>(
                  kind == fault_kind_names.end() ? 0 : kind - fault_kind_names.begin()),
              .node = static_cast<std::uint32_t>(number_in(fields, "on"))};
  if (fault.kind == Fault::Kind::kill) {
    fault.role = named<Role>(text_in(fields, "role")).value_or(Role::replica);
  }
  for (std::string_view links = find_field(fields, "links").value_or(""); !links.empty();) {
    std::string_view link = take_item(links, ',');
    const std::uint32_t from = small_number_of(take_item(link, '>'));
    if (const std::uint32_t to = small_number_of(link); from != 0 && to != 0 && from != to) {
      fault.links.emplace(from, to);
    }
  }
  return fault;
}

NodeSet nodes_in_field(std::string_view field) {
  NodeSet nodes;
  while (!field.empty()) {
    nodes.insert(small_number_of(take_item(field, ',')));
  }
  nodes.erase(0);
  return nodes;
}

}  // namespace kv::logs
