#include "tools/playground/views/json.h"

#include <algorithm>

#include "common/core/utf8.h"

namespace kv::playground {

void append_json_text(std::string& out, std::string_view text) {
  static constexpr char hex[] = "0123456789abcdef";
  out += '"';
  while (!text.empty()) {
    const std::size_t length = utf8_length(text);
    const char first = text.front();
    if (length == 0) {
      out += "\xef\xbf\xbd";
    } else if (first == '"' || first == '\\') {
      (out += '\\') += first;
    } else if (length == 1 && static_cast<unsigned char>(first) < 0x20) {
      ((out += "\\u00") += hex[first >> 4]) += hex[first & 15];
    } else {
      out += text.substr(0, length);
    }
    text.remove_prefix(std::max<std::size_t>(length, 1));
  }
  out += '"';
}

}  // namespace kv::playground
