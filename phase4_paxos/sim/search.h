// Searches every possible run of a small cluster: two proposers and three acceptors decide one
// slot, and one acceptor crashes once. It uses the same classes as the servers.
//
// A state consists of these objects and all messages ever sent. Each message may be delivered at
// any time, in any order and any number of times; a message that is never delivered was lost. So
// the search covers everything that a network can do. States are compared by a hash of 64 bits.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "phase4_paxos/options.h"

namespace kv::paxos {

struct SearchBounds {
  AcceptorMemory acceptor = AcceptorMemory::durable;
  /// How many ballots each proposer may begin.
  std::uint32_t attempts = 1;
  /// How many times the third acceptor crashes.
  std::uint32_t deaths = 1;
  std::uint64_t states_max = 1'000'000;
};

struct SearchResult {
  std::uint64_t states = 0;           // different ones
  std::uint64_t steps = 0;            // tried from all states
  bool complete = false;              // every state was visited
  std::optional<std::string> broken;  // the broken invariant
  std::vector<std::string> run;       // the shortest run that breaks it, one line for each step
};

/// Breadth first, from the initial state.
SearchResult search(const SearchBounds& bounds);

}  // namespace kv::paxos
