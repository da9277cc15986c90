// Shortens a text of the judged program and escapes its control characters, so that it is safe to
// print.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "common/core/utf8.h"

namespace kv::judge {

inline std::string excerpt_of(std::string_view text, std::size_t bytes_max = 160) {
  return escaped(cut_utf8(text, bytes_max)) + (text.size() > bytes_max ? "..." : "");
}

}  // namespace kv::judge
