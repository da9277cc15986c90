#include "common/client/wording.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "common/core/joined.h"
#include "common/core/text/capitals.h"
#include "common/core/utf8.h"

namespace kv::client {
namespace {

void append_word(std::string& text, std::string_view bytes) {
  text += ' ';
  text += escaped(cut_utf8(bytes, shown_request_bytes_max));
  if (bytes.size() > shown_request_bytes_max) {
    text += "... (" + std::to_string(bytes.size()) + " bytes)";
  }
}

constexpr std::string_view blanks = " \t";

/// Where the word at `begin` ends.
std::size_t word_end(std::string_view line, std::size_t begin = 0) {
  return std::min(line.find_first_of(blanks, begin), line.size());
}

/// Where the last word before the key ends.
std::size_t end_before_key(std::string_view line) {
  return begins_with_word(line, "putfor") ? word_end(line, word_end(line) + 1) : word_end(line);
}

/// The verbs that have a line. PUT comes first, because a new user needs it first.
std::vector<VerbSpec> typed_verbs() {
  std::vector<VerbSpec> specs{verb_table.begin(), verb_table.end()};
  std::erase_if(specs, [](const VerbSpec& spec) { return spec.line.word.empty(); });
  std::ranges::stable_partition(specs, [](const VerbSpec& spec) { return spec.verb == Verb::put; });
  return specs;
}

}  // namespace

std::string request_text(const Command& command) {
  std::string text{spec_of(command.verb).line.word};
  for_each_argument(
      command, [&text](std::string_view, std::string_view bytes) { append_word(text, bytes); });
  return text.empty() ? "BATCH of " + std::to_string(command.writes.size()) : text;
}

std::string answer_text(Verb verb, const Reply& reply) {
  if (reply.status == Status::ok && answers_with_value(verb)) {
    return "VALUE " + escaped(reply.value);
  }
  const bool has_reason = reply.status >= Status::bad_request && !reply.why.empty();
  return (reply.status == Status::bad_request ? "ERROR" : in_capitals(name_of(reply.status))) +
         (has_reason ? " " + escaped(reply.why) : "");
}

std::string duration_text(Duration duration) {
  const auto us = static_cast<double>(duration.count());
  return us < 1000  ? std::to_string(duration.count()) + " us"
         : us < 1e6 ? fmt::format("{:.2f} ms", us / 1e3)
                    : fmt::format("{:.2f} s", us / 1e6);
}

std::string_view without_stray_blanks(std::string_view line) {
  if (line.ends_with('\r')) {
    line.remove_suffix(1);
  }
  const std::size_t begin = std::min(line.find_first_not_of(blanks), line.size());
  line.remove_prefix(begin);
  if (ends_with_value(line)) {
    return line;
  }
  return line.substr(0, line.find_last_not_of(blanks) + 1);  // npos + 1 is 0: only blanks
}

bool begins_with_word(std::string_view line, std::string_view word) {
  return std::ranges::equal(line.substr(0, word_end(line)), word, [](char typed, char letter) {
    return typed == letter || typed == letter - 'a' + 'A';
  });
}

std::string with_protocol_verb(std::string_view line) {
  const std::string rest{line.substr(word_end(line))};
  if (begins_with_word(line, "del")) {
    return "DELETE" + rest;
  }
  return begins_with_word(line, "quit") ? "EXIT" + rest : std::string{line};
}

std::optional<std::string> with_blanks_for_tabs(std::string_view line) {
  std::string words{line};
  const std::size_t before_key = end_before_key(line);
  const std::size_t key_end = word_end(line, before_key + 1);
  const std::string_view rest = line.substr(key_end);
  if (rest.starts_with(' ') && line[before_key] == '\t' && rest.contains('\t')) {
    return std::nullopt;
  }
  if (ends_with_value(line) || begins_with_word(line, "putfor")) {
    words = line.substr(0, key_end + 1);
  }
  std::ranges::replace(words, '\t', ' ');
  return words.append(line.substr(words.size()));
}

bool has_quoted_key_with_blank(std::string_view line) {
  line.remove_prefix(std::min(end_before_key(line) + 1, line.size()));
  using Quotes = std::pair<std::string_view, std::string_view>;
  for (const auto& [opening, closing] : {Quotes{"\"", "\""}, Quotes{"'", "'"}, Quotes{"“", "”"}}) {
    if (line.starts_with(opening)) {
      const std::size_t end = line.find(closing, opening.size());
      return end != std::string_view::npos && end > word_end(line);
    }
  }
  return false;
}

std::optional<Verb> verb_in(std::string_view line) {
  for (const VerbSpec& spec : verb_table) {
    if (!spec.line.word.empty() && begins_with_word(line, spec.name)) {
      return spec.verb;
    }
  }
  return begins_with_word(line, "del") ? std::optional{Verb::erase} : std::nullopt;
}

bool ends_with_value(std::string_view line) {
  return spec_of(verb_in(line).value_or(Verb::ping)).arguments == VerbSpec::Arguments::key_value;
}

std::string other_script_verbs() {
  std::vector<std::string_view> words;
  for (const VerbSpec& spec : verb_table) {
    if (has_script_form(spec.verb) && spec.verb != Verb::put) {
      words.push_back(spec.line.word);
    }
  }
  std::string text = joined(words, ", ");
  return text.replace(text.rfind(','), 1, " and");
}

std::string unknown_verb_text() {
  const auto word_of = [](const VerbSpec& spec) { return spec.line.word; };
  return "an unknown verb: " + joined(transformed(typed_verbs(), word_of), ", ") + " or EXIT";
}

std::string help_text() {
  std::string text;
  for (const VerbSpec& spec : typed_verbs()) {
    text += fmt::format("  {:<18} {}\n", spec.line.form(), spec.line.help);
  }
  return text +
         "  HELP               shows this list\n"
         "  EXIT               ends the client; also QUIT or Ctrl-D\n"
         "  Commands may be in any letter case. A line that begins with # is a comment.\n"
         "  PUT,key,value and PUT(key, value) work too, also for " +
         other_script_verbs() + ".\n";
}

}  // namespace kv::client
