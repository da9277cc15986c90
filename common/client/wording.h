// The texts that people read about operations and answers.
//
// They are always valid UTF-8. Other bytes, and bytes that could control a terminal, appear as
// \xNN, since keys and values come from other people.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/core/time.h"
#include "common/kv/command.h"

namespace kv::client {

/// In requests, longer keys and values are cut between characters, with their length: the person
/// has just typed them.
inline constexpr std::size_t shown_request_bytes_max = 60;

/// "PUT apple red"
std::string request_text(const Command& command);

/// "OK", "VALUE red", "NOT_FOUND", "ERROR why": as in the line protocol, with the complete value.
std::string answer_text(Verb verb, const Reply& reply);

/// "87 us", "1.25 ms", "2.00 s"
std::string duration_text(Duration duration);

/// Prepares a typed line for the line protocol: removes a CR at the end and blanks before the verb.
/// Blanks at the end are removed too, except after PUT, where they belong to the value.
std::string_view without_stray_blanks(std::string_view line);

/// Whether the first word of `line` is `word` in any letter case. `word` is in lower case.
bool begins_with_word(std::string_view line, std::string_view word);

/// Replaces the prompt's own verbs by those of the line protocol: DEL by DELETE, QUIT by EXIT.
std::string with_protocol_verb(std::string_view line);

/// Replaces the tabs between the words of a line by blanks. Those within a PUT's value stay.
/// Nothing if tabs enclose a key with a blank, which would otherwise be cut there.
std::optional<std::string> with_blanks_for_tabs(std::string_view line);

/// Whether the line's key is in quotes and has a blank, as in `PUT "my key" v`.
bool has_quoted_key_with_blank(std::string_view line);

/// The verb that the line begins with, in any letter case. DEL is Verb::erase.
std::optional<Verb> verb_in(std::string_view line);

/// Whether the line's verb takes the rest of the line as its value, as PUT does.
bool ends_with_value(std::string_view line);

/// Whether the verb can also be written with commas or parentheses: see script_line.h.
constexpr bool has_script_form(Verb verb) {
  return spec_of(verb).arguments <= VerbSpec::Arguments::key_value;
}

/// "GET and DELETE": the verbs that have such a form, apart from PUT.
std::string other_script_verbs();

/// The error for an unknown first word. It lists the valid ones.
std::string unknown_verb_text();

/// What HELP prints.
std::string help_text();

}  // namespace kv::client
