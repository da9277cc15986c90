// The beginning of a program's text, for a terminal: without control characters.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "common/core/utf8.h"

namespace kv::judge {

inline std::string excerpt_of(std::string_view text, std::size_t bytes_max = 160) {
  std::string shown;
  for (std::string_view rest = cut_utf8(text, bytes_max); !rest.empty();) {
    const std::size_t bytes = printable_utf8_length(rest);
    shown += bytes == 0 ? "?" : rest.substr(0, bytes);
    rest.remove_prefix(std::max<std::size_t>(bytes, 1));
  }
  return text.size() > bytes_max ? shown + "..." : shown;
}

}  // namespace kv::judge
