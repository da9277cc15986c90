// Checks that transactions on several keys are strictly serializable, as Jepsen's checker Elle
// does.
//
// Objects only grow, and each transaction adds its own number to them. So a read shows which
// transactions came before it, and which after. A list also shows the order of its writers.
// Together with the order of real time, these orders must form no cycle.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/core/time.h"

namespace kv::dialects_sim {

struct ObjectRead {
  std::string object;
  std::vector<std::size_t> numbers;  // the transactions whose writes the read has seen
  bool is_ordered = true;            // true for a list, false for a set
};

/// A transaction as its client saw it. The transaction's number is its index in the history.
struct Observed {
  enum class Result : std::uint8_t { unknown, done, not_done };

  std::string text;  // describes the transaction in a failure's message
  Instant call{};
  Instant returned{};
  Result result = Result::unknown;
  std::vector<std::string> adds_to{};
  std::vector<ObjectRead> reads{};
  std::optional<std::size_t> follows{};  // the previous transaction of the same pipeline
};

/// Describes an anomaly in a few lines. Returns nothing if the history is strictly serializable.
std::optional<std::string> find_anomaly(const std::vector<Observed>& history);

}  // namespace kv::dialects_sim
