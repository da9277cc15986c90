// Quotes and unquotes the keys and values of a scenario. The escapes are those of a log line:
// \" \\ \n \r \t, and \u00NN for the byte NN.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace kv::sim {

/// Whether `text` needs quotes: it is empty, or contains a space, a control character or a `#`.
bool needs_quotes(std::string_view text);

std::string in_quotes(std::string_view text);

/// Reads the quoted string at the start of `line`, and appends its content to `text`. Returns the
/// string's length in `line`, or 0 if a quote is missing or an escape is invalid.
std::size_t read_quoted(std::string_view line, std::string& text);

}  // namespace kv::sim
