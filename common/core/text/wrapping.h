// Wraps text for people at the ends of its words.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include "common/core/utf8.h"

namespace kv {

/// Removes the first character, or one invalid byte.
inline std::string_view take_character(std::string_view& text) {
  const std::string_view character = text.substr(0, std::max<std::size_t>(utf8_length(text), 1));
  text.remove_prefix(character.size());
  return character;
}

/// Letters of East Asia and emoji take two columns. When unsure, this counts two, because a line
/// that is too short does no harm. wcwidth() would need a locale.
inline std::size_t columns_of(std::string_view text) {
  std::size_t columns = 0;
  while (!text.empty()) {
    const std::string_view character = take_character(text);
    const auto is_within = [character](std::string_view first, std::string_view last) {
      return character >= first && character <= last;
    };
    const bool is_wide = is_within("\u1100", "\u115f") || is_within("\u231a", "\u23ff") ||
                         is_within("\u2600", "\u27bf") || character >= "\u2b1b";
    columns += is_wide ? 2 : 1;
  }
  return columns;
}

/// Appends blanks up to that column, and at least one.
inline void pad_to(std::size_t column, std::string& line) {
  line.append(column - std::min(column - 1, columns_of(line)), ' ');
}

/// Returns `line` and then `words`, in whole lines of at most `columns`. Further lines begin with
/// `indent` blanks. A line ends only at a blank, or inside a word that is longer than a line.
/// Bytes that are not printable are escaped.
inline std::string wrapped(std::string line, std::string_view words, std::size_t indent,
                           std::size_t columns) {
  std::string text;
  line = escaped(line);
  std::size_t used = columns_of(line);
  const auto end_line = [&] {
    text += line.erase(line.find_last_not_of(' ') + 1) + "\n";
    line.assign(indent, ' ');
    used = indent;
  };
  const std::string printable = escaped(words);
  for (std::string_view rest = printable; !rest.empty();) {
    std::string_view word = rest.substr(0, rest.find(' '));
    rest.remove_prefix(std::min(word.size() + 1, rest.size()));
    if (const std::size_t width = columns_of(word);
        used + width > columns && (indent + width <= columns || used >= columns)) {
      end_line();
    }
    while (!word.empty()) {
      const std::string_view character = take_character(word);
      if (used + columns_of(character) > columns) {
        end_line();
      }
      line += character;
      used += columns_of(character);
    }
    line += ' ';
    ++used;
  }
  end_line();
  return text;
}

/// Wraps each of the lines alone. An indented line continues with `indent` blanks. If `columns` is
/// 0, the lines stay as they are.
inline std::string wrapped_lines(std::string_view lines, std::size_t columns,
                                 std::size_t indent = 4) {
  if (columns == 0) {
    return std::string{lines};
  }
  std::string text;
  while (!lines.empty()) {
    const std::string_view line = lines.substr(0, lines.find('\n'));
    lines.remove_prefix(std::min(line.size() + 1, lines.size()));
    text += wrapped("", line, line.starts_with(' ') ? indent : 0, columns);
  }
  return text;
}

}  // namespace kv
