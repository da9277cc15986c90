// Finds the messages between the steps of an operation, which a diagram draws as arrows. The table
// in wire/log_events.h says which log events send or receive a message.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "tools/logs/model/step.h"

namespace kv::logs {

/// A message between two steps. Node 0 is the client. At least one of the two steps is known.
struct Arrow {
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  std::optional<std::size_t> sent;     // the index of the step that sent the message
  std::optional<std::size_t> arrived;  // the index of the step at which the message arrived
  bool unseen = false;                 // no line shows the arrival, so the message may be lost
};

/// Returns the messages between `steps`, which must be sorted by time.
std::vector<Arrow> arrows_of(const std::vector<Step>& steps);

/// Returns the highest number of a node that has a step, or sends or receives a message. The result
/// is at least 1.
std::uint32_t nodes_in(const std::vector<Step>& steps);

}  // namespace kv::logs
