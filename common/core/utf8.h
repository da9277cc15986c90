// Finds the characters of UTF-8 text. Keys and values may hold any bytes, but output for people and
// other programs must not end in the middle of a character.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <string_view>

#include <boost/locale/utf.hpp>

namespace kv {

/// Stands for bytes that are no character.
inline constexpr std::uint32_t replacement_character = 0xfffd;

struct Character {
  std::uint32_t code = 0;
  std::size_t length = 0;  // in bytes, 1 to 4
};

/// The first character of `text`. Its code and length are 0 if it is incomplete or invalid.
inline Character first_character(std::string_view text) {
  namespace utf = boost::locale::utf;
  const char* end = text.data();
  const std::uint32_t code = utf::utf_traits<char>::decode(end, text.data() + text.size());
  return code == utf::illegal || code == utf::incomplete
             ? Character{}
             : Character{code, static_cast<std::size_t>(end - text.data())};
}

inline std::size_t utf8_length(std::string_view text) {
  return first_character(text).length;
}

/// Whether `text` is valid UTF-8.
inline bool is_utf8(std::string_view text) {
  while (!text.empty()) {
    const std::size_t length = utf8_length(text);
    if (length == 0) {
      return false;
    }
    text.remove_prefix(length);
  }
  return true;
}

/// As utf8_length(), but 0 for characters that could control a terminal or end a line: control
/// characters (also U+0080 to U+009F), U+2028 and U+2029.
inline std::size_t printable_utf8_length(std::string_view text) {
  const auto [code, length] = first_character(text);
  const bool control = code < 0x20 || (code >= 0x7f && code < 0xa0);
  return control || code == 0x2028 || code == 0x2029 ? 0 : length;
}

/// Whether `text` begins with a character that reverses the text behind it on the screen.
inline bool begins_with_reversal(std::string_view text) {
  const std::uint32_t code = first_character(text).code;
  return (code >= 0x202a && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
}

/// Any bytes as text for people. Each byte that is not printable UTF-8 becomes \xNN.
inline std::string escaped(std::string_view bytes) {
  const auto is_printable_ascii = [](char byte) { return byte >= ' ' && byte <= '~'; };
  std::string text;
  while (!bytes.empty()) {
    const auto ascii_end = std::ranges::find_if_not(bytes, is_printable_ascii);
    auto length = static_cast<std::size_t>(ascii_end - bytes.begin());
    if (length == 0 && !begins_with_reversal(bytes)) {
      length = printable_utf8_length(bytes);
    }
    if (length > 0) {
      text.append(bytes, 0, length);
    } else {
      text += fmt::format("\\x{:02x}", static_cast<unsigned char>(bytes.front()));
    }
    bytes.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return text;
}

/// As escaped(), for a key or value among other words. It gets quotes if it is empty or has blanks.
inline std::string escaped_word(std::string_view bytes) {
  return bytes.empty() || bytes.find(' ') != bytes.npos ? '"' + escaped(bytes) + '"'
                                                        : escaped(bytes);
}

/// Appends the character with this number, at most U+10FFFF.
inline void append_utf8(std::string& out, std::uint32_t character) {
  boost::locale::utf::utf_traits<char>::encode(character, std::back_inserter(out));
}

/// The first `bytes_max` bytes of `text`, or up to 3 fewer so that no character is cut.
inline std::string_view cut_utf8(std::string_view text, std::size_t bytes_max) {
  for (std::size_t end = bytes_max; end < text.size() && end + 3 >= bytes_max; --end) {
    if (utf8_length(text.substr(end)) > 0) {
      return text.substr(0, end);
    }
    if (end == 0) {
      break;
    }
  }
  return text.substr(0, std::min(bytes_max, text.size()));
}

}  // namespace kv
