// The characters and words of a typed line. The line is bytes: a byte that is not part of valid
// UTF-8 counts as one character. Positions are offsets in bytes, and results stay within the text.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "common/core/utf8.h"

namespace kv::client {

inline std::size_t next_character(std::string_view text, std::size_t at) {
  return std::min(at + std::max<std::size_t>(utf8_length(text.substr(at)), 1), text.size());
}

inline std::size_t previous_character(std::string_view text, std::size_t at) {
  for (std::size_t length = 2; length <= std::min<std::size_t>(at, 4); ++length) {
    if (utf8_length(text.substr(at - length)) == length) {
      return at - length;
    }
  }
  return at == 0 ? 0 : at - 1;
}

constexpr bool is_word_byte(char byte) {
  return static_cast<unsigned char>(byte) >= 0x80 || (byte >= '0' && byte <= '9') ||
         (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
         std::string_view{"*?_-.[]~="}.contains(byte);
}

/// The end of the word at or after `at`.
constexpr std::size_t next_word_end(std::string_view text, std::size_t at) {
  for (const bool in_word : {false, true}) {
    while (at < text.size() && is_word_byte(text[at]) == in_word) {
      ++at;
    }
  }
  return at;
}

/// The beginning of the word before `at`.
constexpr std::size_t previous_word(std::string_view text, std::size_t at) {
  for (const bool in_word : {false, true}) {
    while (at > 0 && is_word_byte(text[at - 1]) == in_word) {
      --at;
    }
  }
  return at;
}

}  // namespace kv::client
