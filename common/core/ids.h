// IDs as types of their own, so that the compiler finds it when two kinds are mixed up.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <vector>

namespace kv {

/// A replica's number in its cluster: 1, 2, 3 …; 0 means none.
struct NodeId {
  std::uint32_t value = 0;

  friend auto operator<=>(const NodeId&, const NodeId&) = default;
  static void fields(auto& self, auto& visit) { visit("node", self.value); }
};

/// The nodes 1 to `count`.
inline std::vector<NodeId> first_nodes(std::size_t count) {
  std::vector<NodeId> nodes;
  for (std::uint32_t node = 1; node <= count; ++node) {
    nodes.push_back({node});
  }
  return nodes;
}

/// A request that waits for its answer at one process's front door.
struct RequestId {
  std::uint64_t value = 0;

  friend auto operator<=>(const RequestId&, const RequestId&) = default;
  static void fields(auto& self, auto& visit) { visit("request", self.value); }
};

}  // namespace kv

template <>
struct std::hash<kv::NodeId> {
  std::size_t operator()(kv::NodeId id) const noexcept { return id.value; }
};

template <>
struct std::hash<kv::RequestId> {
  std::size_t operator()(kv::RequestId id) const noexcept { return id.value; }
};
