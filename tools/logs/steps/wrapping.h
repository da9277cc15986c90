// The width in which a terminal shows the steps.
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

/// The width of the terminal at the standard output, within those limits. 0: it is no terminal.
inline std::size_t terminal_columns() {
  const std::size_t columns = host::window_columns(STDOUT_FILENO);
  return columns == 0 ? 0 : std::clamp(columns, terminal_columns_least, terminal_columns_max);
}

/// Whole lines, wrapped for that width if there is a terminal.
inline std::string fitted(std::string_view lines) {
  return wrapped_lines(lines, terminal_columns());
}

// Names of release 0.6.0.
using kv::columns_of;
using kv::pad_to;
using kv::wrapped;

}  // namespace kv::logs
