// Shows a person where a line stops being JSON.
#pragma once

#include <string>
#include <string_view>

namespace kv::judge {

/// Three lines, each after a line end: the byte and the cause, the text around that byte, and a
/// mark below it. Empty if `line` is JSON or blank.
std::string json_break_text(std::string_view line);

}  // namespace kv::judge
