// The forms in which the course's scripts write an operation: `PUT,key,value` and
// `PUT(key, value)`, the same for each verb with a key and at most one value, and `# comments`.
// Only the clients know them. docs/operations/clients.md has the rules.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/core/result.h"
#include "common/kv/command.h"

namespace kv::client {

/// Translates such a line into the line protocol: `PUT key value`. Nothing if the line does not
/// begin with a verb and a comma or parenthesis. An Error names what is wrong behind them.
std::optional<Result<std::string>> translate_script_line(std::string_view line);

/// A row with a single cell is the line in that cell: `EXIT,,` and `"EXIT",""` become `EXIT`. A row
/// of empty cells becomes an empty line. A PUT with tabs between its cells loses the empty cells
/// behind its value. A row whose cells are all quoted gets commas between them. Other lines stay as
/// they are.
std::string without_row_syntax(std::string_view read);

/// Refuses a valid line of the protocol whose quotes, commas or parentheses were probably meant as
/// syntax, as in `PUT "k" v`, `PUT k, v` and `PUT (k, v)`. `command` is the parsed line. If its
/// verb has a script's form, the Error shows the quoted form of the same command.
Result<> check_plain_line(std::string_view line, const Command& command);

inline constexpr std::string_view blank_in_quoted_key =
    "a key can't have blanks, even in quotes: write my_key. A value needs no quotes";

/// The text before the first `#` that follows a blank, without blanks around it.
std::string_view before_comment(std::string_view text);

}  // namespace kv::client
