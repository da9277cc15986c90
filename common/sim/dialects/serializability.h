// Checks that transactions on several keys are strictly serializable, as Elle does.
//
// Objects only grow, and each transaction adds its own number to them. So a read shows which
// transactions came before it, and which after. A list also shows their order. These orders and
// that of real time must have no cycle.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/core/time.h"

namespace kv::commands_sim {

struct ObjectRead {
  std::string object;
  std::vector<std::size_t> numbers;  // of transactions
  bool is_ordered = true;            // a list, not a set
};

/// Its number is its place in the history.
struct Observed {
  enum class Result : std::uint8_t { unknown, done, not_done };

  std::string text;  // for people
  Instant call{};
  Instant returned{};
  Result result = Result::unknown;
  std::vector<std::string> adds_to{};
  std::vector<ObjectRead> reads{};
  std::optional<std::size_t> follows{};  // the one before it in its pipeline
};

/// What is wrong, in some lines; nothing if the history is strictly serializable.
std::optional<std::string> find_anomaly(const std::vector<Observed>& history);

}  // namespace kv::commands_sim
