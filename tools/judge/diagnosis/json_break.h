// Explains to the user where a line has a JSON syntax error.
#pragma once

#include <string>
#include <string_view>

namespace kv::judge {

/// Returns three lines, each of which begins with '\n': the offset and cause of the error, the text
/// around it, and a mark below the wrong byte. Returns an empty string if `line` is valid JSON or
/// blank.
std::string json_break_text(std::string_view line);

}  // namespace kv::judge
