// Wraps the printed steps of operations to the width of the terminal.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "common/core/text/wrapping.h"
#include "common/os/process/standard_output.h"

namespace kv::logs {

inline constexpr std::size_t terminal_columns_least = 60;
inline constexpr std::size_t terminal_columns_max = 100;

/// Returns the width of the terminal at standard output, clamped to the two limits above. Returns 0
/// if standard output is not a terminal.
inline std::size_t terminal_columns() {
  const std::size_t columns = host::window_columns(STDOUT_FILENO);
  return columns == 0 ? 0 : std::clamp(columns, terminal_columns_least, terminal_columns_max);
}

/// Wraps whole lines to the terminal's width. Without a terminal, the lines stay as they are.
inline std::string fitted(std::string_view lines) {
  return wrapped_lines(lines, terminal_columns());
}

}  // namespace kv::logs
