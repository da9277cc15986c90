#include "tools/logs/steps/wrapping.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>

#include "common/core/utf8.h"
#include "tools/logs/files/log_lines.h"

namespace kv::logs {
namespace {

/// Removes the first character, or one invalid byte.
std::string_view take_character(std::string_view& text) {
  const std::string_view character = text.substr(0, std::max<std::size_t>(utf8_length(text), 1));
  text.remove_prefix(character.size());
  return character;
}

/// It errs towards two, since a line that is too short does no harm. wcwidth() needs a locale.
std::size_t columns_of_character(std::string_view character) {
  const auto is_within = [character](std::string_view first, std::string_view last) {
    return character >= first && character <= last;
  };
  const bool is_wide = is_within("\u1100", "\u115f") || is_within("\u231a", "\u23ff") ||
                       is_within("\u2600", "\u27bf") || character >= "\u2b1b";
  return is_wide ? 2 : 1;
}

}  // namespace

std::size_t terminal_columns() {
  winsize size{};
  if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_col == 0) {
    return 0;
  }
  return std::clamp<std::size_t>(size.ws_col, terminal_columns_least, terminal_columns_max);
}

std::size_t columns_of(std::string_view text) {
  std::size_t columns = 0;
  while (!text.empty()) {
    columns += columns_of_character(take_character(text));
  }
  return columns;
}

void pad_to(std::size_t column, std::string& line) {
  line.append(column - std::min(column - 1, columns_of(line)), ' ');
}

std::string wrapped(std::string line, std::string_view words, std::size_t indent,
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
    std::string_view word = take_item(rest, ' ');
    if (const std::size_t width = columns_of(word);
        used + width > columns && (indent + width <= columns || used >= columns)) {
      end_line();
    }
    while (!word.empty()) {
      const std::string_view character = take_character(word);
      if (used + columns_of_character(character) > columns) {
        end_line();
      }
      line += character;
      used += columns_of_character(character);
    }
    line += ' ';
    ++used;
  }
  end_line();
  return text;
}

std::string fitted(std::string_view lines) {
  const std::size_t columns = terminal_columns();
  if (columns == 0) {
    return std::string{lines};
  }
  std::string text;
  while (!lines.empty()) {
    const std::string_view line = take_item(lines, '\n');
    text += wrapped("", line, line.starts_with(' ') ? 4 : 0, columns);
  }
  return text;
}

}  // namespace kv::logs
