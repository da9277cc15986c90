// Cuts an operation's time at its steps. Each stretch says which node had the request, and what the
// operation waited for if there was no fault.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/trace/trace.h"

namespace kv::logs {

struct Part {
  Micros length = 0;
  std::string what;         // "for node 4's vote: node 4 was down from 1.02 s to 1.21 s"
  std::string why;          // ": the disk of node 4 was slow"; may be empty
  Micros why_length = 0;    // how much of `length` that reason explains
  std::string_view rule;    // the protocol's rule behind the wait, with its paper; may be empty
  std::uint32_t node = 0;   // the node that the operation waited for; 0: several, or none
  std::uint32_t waits = 0;  // the node that waited; 0: the client
  bool logged = true;
};

std::string node_text(std::uint32_t node);
/// Returns the rule that makes a write of this phase wait for other replicas. It is empty if the
/// phase has no replicas.
std::string_view agreement_rule(std::uint32_t phase);
/// Returns the part in which the node `waits` needed one more answer, which came from `last`.
Part last_vote(std::uint32_t phase, std::uint32_t waits, std::uint32_t last);

struct Stretch {
  Interval when;
  std::uint32_t asked = 0;  // the node that has the request, or gets it next; 0: not known
  bool decided = false;     // troubles of other nodes no longer delay the operation
  Part usual;
};

/// Returns stretches that together cover `whole`. Steps outside `whole` are ignored.
std::vector<Stretch> way_of(std::uint32_t phase, const Interval& whole,
                            const std::vector<Step>& steps);

}  // namespace kv::logs
