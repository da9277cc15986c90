// Parses a fault from its line in the log of a cluster, a simulator or the judge.
#pragma once

#include <cstdint>
#include <set>
#include <string_view>
#include <utility>

namespace kv::logs {

/// A set of node numbers. The number 0 stands for the client.
using NodeSet = std::set<std::uint32_t>;
/// Directed links: each leads from the first node of its pair to the second.
using NodeLinks = std::set<std::pair<std::uint32_t, std::uint32_t>>;

/// The role of a node or of one of its threads. `all` stands for all threads of the node.
enum class Role : std::uint8_t {
  replica,
  client,
  coordinator,
  participant,
  proposer,
  acceptor,
  learner,
  leader,
  follower,
  candidate,
  raft,
  all,
};
std::string_view name_of(Role role);
constexpr Role last_of(Role /*any*/) {
  return Role::all;
}

struct Fault {
  enum class Kind : std::uint8_t {
    other,  // for example a wrong clock or a faulty disk
    crash,
    pause,
    kill,  // kills one role of a node
    cut,
    partition,
    slow,
    storm,
  };
  Kind kind = Kind::other;
  std::uint32_t node = 0;  // 0: the fault names no node
  NodeLinks links{};
  Role role = Role::replica;

  bool crashes(std::uint32_t wanted) const { return kind == Kind::crash && node == wanted; }
  bool stops_node() const { return node != 0 && (kind == Kind::crash || kind == Kind::pause); }
  bool cuts() const { return kind == Kind::cut || kind == Kind::partition; }
  bool only_delays() const { return kind == Kind::slow || kind == Kind::storm; }
  bool kills(Role wanted) const {
    return kind == Kind::kill && (role == wanted || role == Role::all);
  }
  /// Whether the fault affects the link between the two nodes, in either direction.
  bool is_between(std::uint32_t one, std::uint32_t other) const {
    return links.contains({one, other}) || links.contains({other, one});
  }
};

/// Parses the fields of a `fault_begins` or `fault_ends` line.
Fault fault_in(std::string_view fields);

/// Parses a list such as "1,2,3". Skips items that are not numbers.
NodeSet nodes_in_field(std::string_view field);

}  // namespace kv::logs
