// The text of a password or of a cluster's secret. While it changes, it has two values, and either
// is accepted:
//
//   the old one
//   --- or ---
//   the new one
//
// Without that line the whole text is one value, also if it has several lines.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <vector>

#include "common/core/bytes.h"

namespace kv {

inline constexpr std::string_view secret_separator = "--- or ---";
inline constexpr std::size_t secret_values_max = 2;

/// `text` without blanks and line ends around it.
constexpr ByteView without_blanks(ByteView text) {
  constexpr ByteView blanks = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  return text.substr(0, text.find_last_not_of(blanks) + 1);  // npos + 1 is 0
}

/// At least one value. They point into `text`, and may be empty.
inline std::vector<ByteView> values_of_secret(ByteView text) {
  std::vector<ByteView> values;
  std::size_t begin = 0;
  for (std::size_t line = 0; line < text.size();) {
    const std::size_t end = std::min(text.find('\n', line), text.size());
    if (without_blanks(text.substr(line, end - line)) == secret_separator) {
      values.push_back(without_blanks(text.substr(begin, line - begin)));
      begin = end;
    }
    line = end + 1;
  }
  values.push_back(values.empty() ? text : without_blanks(text.substr(begin)));
  return values;
}

inline bool share_a_value(ByteView one, ByteView other) {
  const auto values = values_of_secret(one);
  return std::ranges::find_first_of(values, values_of_secret(other)) != values.end();
}

}  // namespace kv
