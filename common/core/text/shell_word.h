// Quotes a text for a command that people copy into their shell.
#pragma once

#include <string>
#include <string_view>

namespace kv {

/// The shell reads the result as one word, and runs nothing in it.
inline std::string shell_word(std::string_view text) {
  constexpr std::string_view plain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:,+=@";
  if (!text.empty() && text.find_first_not_of(plain) == std::string_view::npos) {
    return std::string{text};
  }
  std::string word = "'";
  for (const char byte : text) {
    word += byte == '\'' ? std::string{R"('\'')"} : std::string{byte};
  }
  return word + "'";
}

}  // namespace kv
