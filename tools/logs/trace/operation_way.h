// Divides an operation's time into stretches, each from one logged step to the next. Each stretch
// says which node had the request, and what the operation normally waits for at that point.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/logs/steps/link_words.h"
#include "tools/logs/trace/trace.h"

namespace kv::logs {

struct Part {
  Micros length = 0;
  std::string what;         // the wait, in words: "for node 4's vote, the last one needed"
  std::string why;          // the reason, if known: ": the disk of node 4 was slow"
  Micros why_length = 0;    // how much of `length` is explained by `why`
  std::string_view rule;    // the protocol's rule behind the wait, with its paper; may be empty
  std::uint32_t node = 0;   // the node that the operation waited for; 0: several, or none
  std::uint32_t waits = 0;  // the node that waited; 0: the client
  bool logged = true;
};

/// Returns the rule that makes a write of this phase wait for other replicas. It is empty if the
/// phase has no replicas.
std::string_view agreement_rule(std::uint32_t phase);
/// Returns a Part which says that the node `waits` waited for the last vote that it needed, and
/// that this vote came from the node `last`.
Part last_vote(std::uint32_t phase, std::uint32_t waits, std::uint32_t last);

struct Stretch {
  Interval when;
  std::uint32_t asked = 0;  // the node that has the request, or gets it next; 0: not known
  /// The outcome is already decided, so faults of other nodes no longer delay the operation.
  bool decided = false;
  Part usual;  // the normal wait at this point, used if no fault or logged wait explains the time
  bool is_on_the_way = false;  // by the logs, no server has the request
};

/// Returns stretches that together cover `whole`. Steps outside `whole` are ignored.
std::vector<Stretch> way_of(std::uint32_t phase, const Interval& whole,
                            const std::vector<Step>& steps);

}  // namespace kv::logs
