// Finds the characters of UTF-8 text. Keys and values may hold any bytes, but output for people and
// other programs must not end in the middle of a character.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace kv {

/// The length in bytes of the first character of `text`, 1 to 4; 0 if it is incomplete or invalid.
constexpr std::size_t utf8_length(std::string_view text) {
  const auto byte = [text](std::size_t at) {
    return at < text.size() ? static_cast<unsigned char>(text[at]) : 0U;
  };
  const auto follows = [byte](std::size_t at, unsigned least = 0x80, unsigned most = 0xbf) {
    return byte(at) >= least && byte(at) <= most;
  };
  const unsigned first = byte(0);
  if (first < 0x80) {
    return text.empty() ? 0 : 1;
  }
  if (first >= 0xc2 && first < 0xe0) {
    return follows(1) ? 2 : 0;
  }
  if (first >= 0xe0 && first < 0xf0) {  // neither overlong nor half of a surrogate pair
    const bool second = follows(1, first == 0xe0 ? 0xa0 : 0x80, first == 0xed ? 0x9f : 0xbf);
    return second && follows(2) ? 3 : 0;
  }
  if (first >= 0xf0 && first < 0xf5) {
    const bool second = follows(1, first == 0xf0 ? 0x90 : 0x80, first == 0xf4 ? 0x8f : 0xbf);
    return second && follows(2) && follows(3) ? 4 : 0;
  }
  return 0;
}

/// Whether `text` is valid UTF-8.
constexpr bool is_utf8(std::string_view text) {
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
constexpr std::size_t printable_utf8_length(std::string_view text) {
  const std::size_t length = utf8_length(text);
  const bool control =
      (length == 1 && (static_cast<unsigned char>(text[0]) < 0x20 || text[0] == 0x7f)) ||
      (length == 2 && text[0] == '\xc2' && static_cast<unsigned char>(text[1]) < 0xa0);
  const bool separator = text.starts_with("\xe2\x80\xa8") || text.starts_with("\xe2\x80\xa9");
  return control || separator ? 0 : length;
}

/// Whether `text` begins with a character that reverses the text behind it on the screen.
constexpr bool begins_with_reversal(std::string_view text) {
  const std::string_view first = text.substr(0, 3);
  const auto is_within = [first](std::string_view start, unsigned least, unsigned most) {
    return first.size() == 3 && first.starts_with(start) &&
           static_cast<unsigned char>(first[2]) >= least &&
           static_cast<unsigned char>(first[2]) <= most;
  };
  return is_within("\xe2\x80", 0xaa, 0xae) || is_within("\xe2\x81", 0xa6, 0xa9);
}

/// Any bytes as text for people. Each byte that is not printable UTF-8 becomes \xNN.
inline std::string escaped(std::string_view bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  while (!bytes.empty()) {
    const std::size_t length = begins_with_reversal(bytes) ? 0 : printable_utf8_length(bytes);
    const auto code = static_cast<unsigned char>(bytes.front());
    text += length > 0 ? std::string{bytes.substr(0, length)}
                       : std::string{'\\', 'x', digits[code >> 4], digits[code & 15]};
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
  if (character < 0x80) {
    out += static_cast<char>(character);
    return;
  }
  const int tails = character < 0x800 ? 1 : character < 0x10000 ? 2 : 3;
  const std::uint32_t mark = tails == 1 ? 0xc0 : tails == 2 ? 0xe0 : 0xf0;
  out += static_cast<char>(mark | character >> 6 * tails);
  for (int tail = tails - 1; tail >= 0; --tail) {
    out += static_cast<char>(0x80 | (character >> 6 * tail & 0x3f));
  }
}

/// The first `bytes_max` bytes of `text`, or up to 3 fewer so that no character is cut.
constexpr std::string_view cut_utf8(std::string_view text, std::size_t bytes_max) {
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
