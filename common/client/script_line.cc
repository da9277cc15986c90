#include "common/client/script_line.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/client/wording.h"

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

/// Whether only a comment remains, a statement's semicolon, or a spreadsheet's empty cells.
bool is_line_end(std::string_view rest) {
  const std::size_t next = rest.find_first_not_of(" \t,;");
  return next == std::string_view::npos || rest[next] == '#';
}

bool is_call_end(std::string_view rest) {
  return rest.starts_with(')') && is_line_end(rest.substr(1));
}

/// Nothing unless `text` begins with a quote that it closes. A quote inside is doubled as in CSV,
/// or follows a backslash as in Java.
std::optional<Field> quoted_field(std::string_view text) {
  const auto* const quotes = std::ranges::find_if(
      quote_pairs, [text](const QuotePair& pair) { return text.starts_with(pair.opening); });
  if (quotes == quote_pairs.end()) {
    return std::nullopt;
  }
  const std::string_view closing = quotes->closing;
  text.remove_prefix(quotes->opening.size());
  std::string content;
  for (std::size_t end = text.find(closing); end != text.npos; end = text.find(closing)) {
    content += text.substr(0, end);
    text.remove_prefix(end + closing.size());
    if (content.ends_with('\\') && text.find(closing) != text.npos) {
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
  if (has_open_quote(text)) {
    return Error{"the value's closing quote is missing"};
  }
  return is_call ? before_call_end(text) : std::string{without_padding(text)};
}

std::string word_for(Verb verb) {
  return verb == Verb::put ? "PUT" : verb == Verb::get ? "GET" : "DELETE";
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

Result<std::string> translate_put(std::string_view arguments, bool is_call) {
  const Field key = field_until(arguments, ",");
  if (!key.rest.starts_with(',')) {
    return Error{"PUT takes a key, a comma and a value: " + script_example(Verb::put, is_call)};
  }
  const Result<std::string> head = protocol_line(Verb::put, key.text);
  const Result<std::string> value = last_argument(skip_padding(key.rest.substr(1)), is_call);
  if (!head || !value) {
    return head ? value.error() : head.error();
  }
  return *head + " " + *value;
}

/// GET or DELETE.
Result<std::string> translate_key_alone(Verb verb, std::string_view arguments, bool is_call) {
  const Field first = field_until(before_comment(arguments), ",");
  if (!is_line_end(first.rest) && (!is_call || first.rest.starts_with(','))) {
    return Error{word_for(verb) +
                 " takes a key and nothing else: " + script_example(verb, is_call)};
  }
  const Result<std::string> key = is_call ? last_argument(arguments, is_call) : first.text;
  return key ? protocol_line(verb, *key) : key.error();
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
  if (std::ranges::any_of(std::array{"cas", "putfor", "ping", "exit", "quit"}, is) &&
      field_until(line, padding).text != verb.text) {
    return Error{"only PUT, GET and DELETE take commas or parentheses: see HELP"};
  }
  if (std::ranges::none_of(std::array{"put", "get", "delete", "del"}, is)) {
    return std::nullopt;
  }
  const std::string_view arguments = skip_padding(verb.rest.substr(1));
  if (has_open_quote(arguments)) {
    return Error{"the key's closing quote is missing"};
  }
  return is("put") ? translate_put(arguments, is_call)
                   : translate_key_alone(is("get") ? Verb::get : Verb::erase, arguments, is_call);
}

bool resembles_script_line(std::string_view line) {
  const auto translated = translate_script_line(line);
  if (!translated || translated->has_value()) {
    return translated.has_value();
  }
  // A faulty call counts too, as in `PUT (my key, v)`. `PUT (1,2) a` has a whole key in
  // parentheses.
  const Field key = field_until(field_until(line, padding).rest, padding);
  return key.text.starts_with('(') && key.text.find(')') == std::string::npos &&
         line.find(',') != line.npos && line.ends_with(')');
}

StrayComma stray_comma_in(const Command& command) {
  if (command.verb != Verb::put && command.verb != Verb::get && command.verb != Verb::erase) {
    return StrayComma::none;
  }
  // A key or value that is only a comma separates nothing.
  if (command.key.size() > 1 && command.key.ends_with(',')) {
    return StrayComma::ends_key;
  }
  const std::string_view value = without_padding(command.value);
  return value.size() > 1 && value.starts_with(',') ? StrayComma::begins_value : StrayComma::none;
}

std::string script_example(Verb verb, bool is_call) {
  if (verb == Verb::put) {
    return is_call ? "PUT(key, value)" : "PUT,key,value";
  }
  return word_for(verb) + (is_call ? "(key)" : ",key");
}

std::string plain_example(Verb verb) {
  return word_for(verb) + (verb == Verb::put ? " key value" : " key");
}

std::string_view before_comment(std::string_view text) {
  return without_padding(text.substr(0, std::min(text.find(" #"), text.find("\t#"))));
}

}  // namespace kv::client
