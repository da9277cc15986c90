// Finds the place and the cause of a syntax error in a line of JSON, for messages to the user.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace kv::checker {

struct JsonBreak {
  std::size_t offset = 0;  // of the wrong byte; the line's size if the line ends too early
  std::string cause;
};

/// Returns nothing if `line` is valid JSON with at most `depth_max` levels. `noun` says what each
/// line holds, such as "message".
std::optional<JsonBreak> json_break_in(std::string_view line, std::string_view noun,
                                       std::size_t depth_max);

}  // namespace kv::checker
