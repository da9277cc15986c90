// Shows a key, or the words of a server, on a terminal.
#pragma once

#include <string>

#include "common/core/bytes.h"
#include "common/core/utf8.h"

namespace kv::copy {

/// Three dots follow a text that was cut.
inline std::string safe_text(ByteView text, std::size_t bytes_max = 200) {
  return escaped_word(cut_utf8(text, bytes_max)) + (text.size() > bytes_max ? "..." : "");
}

}  // namespace kv::copy
