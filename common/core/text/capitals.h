// Writes a word in capitals, whatever the locale.
#pragma once

#include <string>
#include <string_view>

namespace kv {

/// Changes only the letters of ASCII.
inline std::string in_capitals(std::string_view word) {
  std::string capitals{word};
  for (char& letter : capitals) {
    letter = letter >= 'a' && letter <= 'z' ? static_cast<char>(letter - 'a' + 'A') : letter;
  }
  return capitals;
}

}  // namespace kv
