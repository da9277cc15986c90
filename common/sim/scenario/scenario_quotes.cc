#include "common/sim/scenario/scenario_quotes.h"

#include <algorithm>
#include <charconv>

#include "common/wire/logfmt.h"

namespace kv::sim {
namespace {

/// Reads the escape that follows a backslash, and appends its byte to `text`. Returns the escape's
/// length, or 0 if it is invalid.
std::size_t read_escape(std::string_view escape, std::string& text) {
  constexpr std::string_view letters = "\"\\nrt";
  constexpr std::string_view meanings = "\"\\\n\r\t";
  if (!escape.empty() && letters.contains(escape.front())) {
    text += meanings[letters.find(escape.front())];
    return 1;
  }
  constexpr std::size_t bytes = std::string_view{"u00NN"}.size();
  unsigned char byte = 0;
  if (escape.size() < bytes || !escape.starts_with("u00") ||
      std::from_chars(escape.data() + 3, escape.data() + bytes, byte, 16).ptr !=
          escape.data() + bytes) {
    return 0;
  }
  text += static_cast<char>(byte);
  return bytes;
}

}  // namespace

bool needs_quotes(std::string_view text) {
  return text.empty() || std::ranges::any_of(text, [](unsigned char byte) {
           return byte <= ' ' || byte == '#' || byte == 0x7f;
         });
}

std::string in_quotes(std::string_view text) {
  std::string word;
  wire::append_logfmt_value(word, text);
  return wire::is_bare_in_logfmt(text) ? '"' + word + '"' : word;
}

std::size_t read_quoted(std::string_view line, std::string& text) {
  if (!line.starts_with('"')) {
    return 0;
  }
  for (std::size_t at = 1; at < line.size(); ++at) {
    if (line[at] == '"') {
      return at + 1;
    }
    if (line[at] != '\\') {
      text += line[at];
    } else if (const std::size_t bytes = read_escape(line.substr(at + 1), text); bytes > 0) {
      at += bytes;
    } else {
      return 0;
    }
  }
  return 0;
}

}  // namespace kv::sim
