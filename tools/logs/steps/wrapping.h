// Fits text to the width of a terminal.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace kv::logs {

inline constexpr std::size_t terminal_columns_least = 60;
inline constexpr std::size_t terminal_columns_max = 100;

/// The width of the terminal at the standard output, within those limits. 0: it is no terminal.
std::size_t terminal_columns();

/// Letters of East Asia and emoji take two.
std::size_t columns_of(std::string_view text);

/// At least one blank follows.
void pad_to(std::size_t column, std::string& line);

/// `line` and then `words`, in whole lines of at most `columns`. Further lines have `indent`
/// blanks. It breaks only a word that is longer than a line, and escapes what is not printable.
std::string wrapped(std::string line, std::string_view words, std::size_t indent,
                    std::size_t columns);

/// Whole lines, wrapped for the terminal at the standard output if there is one.
std::string fitted(std::string_view lines);

}  // namespace kv::logs
