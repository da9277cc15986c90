#include "common/client/script_line.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "common/client/wording.h"
#include "common/core/utf8.h"

namespace kv::client {
namespace {

constexpr std::string_view padding = " \t";

struct QuotePair {
  std::string_view opening;
  std::string_view closing;
};
constexpr std::array quote_pairs{QuotePair{"\"", "\""}, QuotePair{"'", "'"}, QuotePair{"“", "”"},
                                 QuotePair{"‘", "’"}};

/// A verb, key or value, and the rest of the line behind it.
struct Field {
  std::string text;
  std::string_view rest;
};

std::string_view skip_padding(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(padding), text.size()));
}

std::string_view without_padding(std::string_view text) {
  return skip_padding(text.substr(0, text.find_last_not_of(padding) + 1));
}

/// Drops the empty cells, quoted or not, with which a spreadsheet fills a row.
std::string_view without_empty_cells(std::string_view row) {
  for (;;) {
    std::string_view rest = without_padding(row);
    if (rest.ends_with("\"\"")) {
      rest = without_padding(rest.substr(0, rest.size() - 2));
    }
    if (!rest.ends_with(',')) {
      return without_padding(row);
    }
    row = rest.substr(0, rest.size() - 1);
  }
}

/// Whether only a comment remains, a statement's semicolon, or a spreadsheet's empty cells.
bool is_line_end(std::string_view rest) {
  for (;;) {
    const std::size_t next = rest.find_first_not_of(" \t,;");
    if (next == rest.npos || rest[next] == '#') {
      return true;
    }
    if (rest.find(',') > next || !rest.substr(next).starts_with("\"\"")) {
      return false;
    }
    rest.remove_prefix(next + 2);
  }
}

bool is_call_end(std::string_view rest) {
  return rest.starts_with(')') && is_line_end(rest.substr(1));
}

/// Null unless `text` begins with a quote.
const QuotePair* opening_quote_of(std::string_view text) {
  const auto* const quotes = std::ranges::find_if(
      quote_pairs, [text](const QuotePair& pair) { return text.starts_with(pair.opening); });
  return quotes == quote_pairs.end() ? nullptr : quotes;
}

enum class Backslash : std::uint8_t { escapes_quote, is_text };

/// `text` begins behind the opening quote. A doubled quote stands for one.
std::optional<Field> until_closing_quote(std::string_view text, std::string_view closing,
                                         Backslash backslash) {
  std::string content;
  for (std::size_t end = text.find(closing); end != text.npos; end = text.find(closing)) {
    content += text.substr(0, end);
    text.remove_prefix(end + closing.size());
    if (backslash == Backslash::escapes_quote && content.ends_with('\\')) {
      content.pop_back();
    } else if (text.starts_with(closing)) {
      text.remove_prefix(closing.size());
    } else {
      return Field{std::move(content), skip_padding(text)};
    }
    content += closing;
  }
  return std::nullopt;
}

/// Nothing unless `text` begins with a quote that it closes. A quote inside is doubled as in CSV,
/// or follows a backslash as in Java.
std::optional<Field> quoted_field(std::string_view text) {
  const QuotePair* const quotes = opening_quote_of(text);
  if (quotes == nullptr) {
    return std::nullopt;
  }
  text.remove_prefix(quotes->opening.size());
  std::optional<Field> field = until_closing_quote(text, quotes->closing, Backslash::escapes_quote);
  if (field && (field->rest.empty() || field->rest.find_first_of(",);#") == 0)) {
    return field;
  }
  // Java's rule finds no end of the field. In CSV, a backslash is text: "C:\dir\","next".
  return until_closing_quote(text, quotes->closing, Backslash::is_text);
}

/// If all cells of a row are quoted, tabs or semicolons may separate them, and empty cells
/// may follow. Other lines stay.
std::string with_commas_between_quoted_cells(std::string_view line) {
  std::string row;
  for (std::string_view rest = line; rest.find_first_not_of("; \t") != rest.npos;) {
    const std::optional<Field> cell = quoted_field(rest);
    if (!cell) {
      return std::string{line};
    }
    row += row.empty() ? "" : ",";
    row += without_padding(rest.substr(0, rest.size() - cell->rest.size()));
    rest = skip_padding(cell->rest.substr(cell->rest.starts_with(';') ? 1 : 0));
  }
  return row;
}

/// A single quote does not count, since it may be an apostrophe.
bool has_open_quote(std::string_view text) {
  return text.starts_with('"') && !quoted_field(text);
}

/// A field in quotes, or else the text before the first of `ends`.
Field field_until(std::string_view text, std::string_view ends) {
  if (std::optional<Field> field = quoted_field(text)) {
    return std::move(*field);
  }
  const std::size_t end = std::min(text.find_first_of(ends), text.size());
  return {std::string{without_padding(text.substr(0, end))}, skip_padding(text.substr(end))};
}

/// The text before the `)` that ends the call. A `)` that pairs with an inner `(` is not that one.
Result<std::string> before_call_end(std::string_view text) {
  std::size_t depth = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '(') {
      ++depth;
    } else if (text[i] == ')' && depth > 0) {
      --depth;
    } else if (is_call_end(text.substr(i))) {
      return std::string{without_padding(text.substr(0, i))};
    }
  }
  return Error{
      text.find('(') == text.npos
          ? "the line must end with the closing parenthesis"
          : "a parenthesis has no partner: write one call a line, with its value in quotes"};
}

/// The last argument, which is all that remains of the line or the call.
Result<std::string> last_argument(std::string_view text, bool is_call) {
  std::optional<Field> field = quoted_field(text);
  if (field && (is_call ? is_call_end(field->rest) : is_line_end(field->rest))) {
    return std::move(field->text);
  }
  if (field && field->rest.starts_with(',')) {
    return Error{
        "a further value follows the quoted one: put the whole value into one pair of quotes"};
  }
  if (has_open_quote(text)) {
    return Error{"the value's closing quote is missing"};
  }
  return is_call ? before_call_end(text) : std::string{without_empty_cells(text)};
}

std::string word_for(Verb verb) {
  return std::string{spec_of(verb).line.word};
}

/// "PUT(key, value)" for a call, or else "PUT,key,value". The verb must have a script's form.
std::string script_example(Verb verb, bool is_call) {
  if (takes_value(verb)) {
    return word_for(verb) + (is_call ? "(key, value)" : ",key,value");
  }
  return word_for(verb) + (is_call ? "(key)" : ",key");
}

Result<std::string> protocol_line(Verb verb, const std::string& key) {
  if (key.empty()) {
    return Error{"the key is missing"};
  }
  if (key.find_first_of(padding) != key.npos) {
    return Error{"a key can't have blanks: write my_key"};
  }
  return word_for(verb) + " " + key;
}

Result<std::string> translate_key_and_value(Verb verb, std::string_view arguments, bool is_call) {
  const Field key = field_until(arguments, ",");
  if (!key.rest.starts_with(',')) {
    return Error{word_for(verb) +
                 " takes a key, a comma and a value: " + script_example(verb, is_call)};
  }
  const Result<std::string> head = protocol_line(verb, key.text);
  const Result<std::string> value = last_argument(skip_padding(key.rest.substr(1)), is_call);
  if (!head || !value) {
    return head ? value.error() : head.error();
  }
  return *head + " " + *value;
}

Result<std::string> translate_key_alone(Verb verb, std::string_view arguments, bool is_call) {
  const Field first = field_until(before_comment(arguments), ",");
  if (!is_line_end(first.rest) && (!is_call || first.rest.starts_with(','))) {
    return Error{word_for(verb) +
                 " takes a key and nothing else: " + script_example(verb, is_call)};
  }
  const Result<std::string> key = is_call ? last_argument(arguments, is_call) : first.text;
  return key ? protocol_line(verb, *key) : key.error();
}

/// Whether a valid line of the protocol was probably meant as a script's form: `PUT (k, v)`.
bool resembles_script_line(std::string_view line) {
  const auto translated = translate_script_line(line);
  if (!translated || translated->has_value()) {
    return translated.has_value();
  }
  // A faulty call counts too, as in `PUT (my key, v)`. `PUT (1,2) a` has a whole key in
  // parentheses.
  const Field key = field_until(field_until(line, padding).rest, padding);
  return key.text.starts_with('(') && !key.text.contains(')') && line.find(',') != line.npos &&
         line.ends_with(')');
}

/// A value that is only a comma separates nothing.
bool begins_with_comma(std::string_view value) {
  value = without_padding(value);
  return value.size() > 1 && value.starts_with(',');
}

/// Nothing if the line probably means what the protocol reads in it.
std::optional<std::string> mistake_in(std::string_view line, const Command& command,
                                      bool has_quoted_form) {
  const auto would_be = [](std::string_view part, std::string_view bytes, std::string_view advice) {
    const std::string_view shown = cut_utf8(bytes, shown_request_bytes_max);
    return fmt::format("the {} would be '{}{}': {}", part, escaped(shown),
                       shown.size() < bytes.size() ? "..." : "", advice);
  };
  const std::string& key = command.key;
  if (resembles_script_line(line)) {  // in `PUT (k, v)` the key is `(k,`
    return would_be("key", key,
                    "drop the blank, as in " + script_example(command.verb, key.starts_with('(')));
  }
  if (has_quoted_key_with_blank(line)) {
    return std::string{blank_in_quoted_key};
  }
  if (!has_script_form(command.verb)) {
    return std::nullopt;
  }
  const std::string example = fmt::format(", as in {}", spec_of(command.verb).line.form());
  if (has_quoted_form ? key.find(',') != key.npos : key.size() > 1 && key.ends_with(',')) {
    return would_be("key", key, "drop the comma" + example);
  }
  if (has_quoted_form && opening_quote_of(key) != nullptr) {
    return would_be("key", key, "drop the quotes" + example);
  }
  return begins_with_comma(command.value)
             ? would_be("value", command.value, "drop the comma" + example)
             : std::optional<std::string>{};
}

std::string quoted_form_advice(const Command& command) {
  std::string key;
  for (const char byte : escaped(command.key)) {
    key += byte == '"' ? "\\\"" : std::string{byte};
  }
  const std::string_view value = !takes_value(command.verb)         ? ""
                                 : begins_with_comma(command.value) ? R"(, ", value")"
                                                                    : ", value";
  return fmt::format(R"x(If you mean it, write {}("{}"{}))x", word_for(command.verb), key, value);
}

}  // namespace

std::optional<Result<std::string>> translate_script_line(std::string_view line) {
  const Field verb = field_until(line, ",( \t");
  const bool is_call = verb.rest.starts_with('(');
  if (!is_call && !verb.rest.starts_with(',')) {
    return std::nullopt;
  }
  const auto is = [&verb](std::string_view word) {
    return verb.text.size() == word.size() && begins_with_word(verb.text, word);
  };
  const std::optional<Verb> known =
      verb.text.find_first_of(padding) == verb.text.npos ? verb_in(verb.text) : std::nullopt;
  if (!known || !has_script_form(*known)) {
    if ((known || std::ranges::any_of(std::array{"putfor", "exit", "quit"}, is)) &&
        field_until(line, padding).text != verb.text) {
      return Error{"only PUT, " + other_script_verbs() + " take commas or parentheses: see HELP"};
    }
    return std::nullopt;
  }
  const std::string_view arguments = skip_padding(verb.rest.substr(1));
  if (has_open_quote(arguments)) {
    return Error{"the key's closing quote is missing"};
  }
  return takes_value(*known) ? translate_key_and_value(*known, arguments, is_call)
                             : translate_key_alone(*known, arguments, is_call);
}

std::string without_row_syntax(std::string_view read) {
  const std::string row = with_commas_between_quoted_cells(read);
  const std::string_view line = row;
  const std::size_t verb_end = line.find_first_of(padding);
  if (const std::size_t key_end = line.find('\t', verb_end + 1);
      ends_with_value(line) && key_end != line.npos && line.find('\t') == verb_end) {
    return std::string{line.substr(0, std::max(key_end, line.find_last_not_of('\t')) + 1)};
  }
  const std::optional<Field> quoted = quoted_field(line);
  if (quoted && without_empty_cells(quoted->rest).empty()) {
    return std::string{without_stray_blanks(quoted->text)};
  }
  // With a blank, it may be a plain PUT, whose value keeps its commas.
  const Field first = field_until(line, ", \t");
  const bool is_row = first.rest.starts_with(',') && without_empty_cells(first.rest).empty() &&
                      line.find_first_of(padding) > first.text.size();
  return is_row ? first.text : std::string{line};
}

Result<> check_plain_line(std::string_view line, const Command& command) {
  const bool has_quoted_form = has_script_form(verb_in(line).value_or(Verb::ping));
  const auto mistake = mistake_in(line, command, has_quoted_form);
  if (!mistake) {
    return {};
  }
  return Error{has_quoted_form ? *mistake + ". " + quoted_form_advice(command) : *mistake};
}

std::string_view before_comment(std::string_view text) {
  return without_padding(text.substr(0, std::min(text.find(" #"), text.find("\t#"))));
}

}  // namespace kv::client
