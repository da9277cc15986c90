// Small functions from which the rounds build their stages.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/core/joined.h"
#include "tools/judge/names.h"
#include "tools/judge/stage.h"

namespace kv::judge {

using Nodes = std::vector<NodeId>;
using Stages = std::vector<Stage>;
using Links = std::vector<sim::Link>;

inline std::string names_of(Nodes nodes) {
  std::ranges::sort(nodes);
  return joined(transformed(nodes, node_name), ", ");
}

template <class Item>
std::vector<Item> joined(std::vector<Item> front, const std::vector<Item>& back) {
  front.append_range(back);
  return front;
}

inline std::vector<sim::Fault> faults_for(sim::FaultKind kind, const Nodes& nodes) {
  return transformed(nodes, [kind](NodeId node) {
    return sim::Fault{.kind = kind, .who = std::to_string(node.value)};
  });
}

inline Links links_of(const Nodes& senders, const Nodes& receivers) {
  Links links;
  for (const NodeId from : senders) {
    for (const NodeId to : receivers) {
      if (from != to) {
        links.push_back({from, to});
      }
    }
  }
  return links;
}

inline sim::Fault cut_between(NodeId one, NodeId other) {
  return {.kind = sim::FaultKind::cut,
          .who = std::to_string(one.value),
          .to = std::to_string(other.value)};
}

inline std::vector<sim::Fault> cuts_among(const Nodes& nodes) {
  std::vector<sim::Fault> cuts;
  for (const sim::Link& link : links_of(nodes, nodes)) {
    if (link.from < link.to) {
      cuts.push_back(cut_between(link.from, link.to));
    }
  }
  return cuts;
}

inline sim::Fault partition_into(std::vector<Nodes> groups) {
  return {.kind = sim::FaultKind::partition, .groups = std::move(groups)};
}

inline Stage worded(std::string words, Stage stage) {
  stage.words = std::move(words);
  return stage;
}

inline Stage with_burst(NodeId node, std::uint32_t writes, Stage stage) {
  stage.gets_burst = node;
  stage.burst_writes = writes;
  return stage;
}

inline Stage delivering(Links links, Stage stage) {
  stage.delivered = std::move(links);
  return stage;
}

template <class Item>
std::vector<Item> without(std::vector<Item> all, const std::vector<Item>& some) {
  std::erase_if(all, [&some](const Item& item) { return std::ranges::contains(some, item); });
  return all;
}

}  // namespace kv::judge
