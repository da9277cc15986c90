// Shows a key, or the words of a server, on a terminal.
#pragma once

#include <string>

#include "common/core/bytes.h"
#include "common/core/utf8.h"
#include "common/wire/logfmt.h"

namespace kv::copy {

/// As in a log line: bare, or in quotes with escapes. Three dots follow a text that was cut.
inline std::string safe_text(ByteView text, std::size_t bytes_max = 200) {
  std::string shown;
  wire::append_logfmt_value(shown, cut_utf8(text, bytes_max));
  return shown + (text.size() > bytes_max ? "..." : "");
}

}  // namespace kv::copy
