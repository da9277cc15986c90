// The messages between the steps of an operation, as the table of events declares them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "tools/logs/model/step.h"

namespace kv::logs {

/// Node 0 is the client. At least one of the two steps is known.
struct Arrow {
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  std::optional<std::size_t> sent;     // the index of the step that caused it
  std::optional<std::size_t> arrived;  // the index of the step at which it arrived
  bool unseen = false;                 // no line shows that it arrived: it may be lost
};

/// `steps` are sorted by time.
std::vector<Arrow> arrows_of(const std::vector<Step>& steps);

/// The highest number of a node that has a step, or sends or receives a message. At least 1.
std::uint32_t nodes_in(const std::vector<Step>& steps);

}  // namespace kv::logs
