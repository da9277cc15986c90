// The forms in which the course's scripts write an operation: `PUT,key,value` and
// `PUT(key, value)`, the same for GET and DELETE, and `# comments`. Only the clients know them.
// docs/operations/clients.md has the rules.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/core/result.h"
#include "common/kv/command.h"

namespace kv::client {

/// Translates such a line into the line protocol: `PUT key value`. Nothing if the line does not
/// begin with a verb and a comma or parenthesis. An Error names what is wrong behind them.
std::optional<Result<std::string>> translate_script_line(std::string_view line);

/// Whether a valid line of the protocol was probably meant as one of these forms: `PUT (k, v)`.
bool resembles_script_line(std::string_view line);

/// Where a valid PUT, GET or DELETE has a comma that was probably meant as a separator.
enum class StrayComma : std::uint8_t {
  none,
  ends_key,     // `PUT k, v`, `GET k,`
  begins_value  // `PUT k , v`, `PUT k ,v`
};
StrayComma stray_comma_in(const Command& command);

/// "PUT(key, value)" for a call, or else "PUT,key,value". `verb` is put, get or erase.
std::string script_example(Verb verb, bool is_call);

/// "PUT key value", "GET key" or "DELETE key".
std::string plain_example(Verb verb);

/// The text before the first `#` that follows a blank, without blanks around it.
std::string_view before_comment(std::string_view text);

}  // namespace kv::client
