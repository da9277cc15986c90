#include "common/client/wording.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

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

void append_reason(std::string& text, std::string_view word, std::string_view why) {
  text += word;
  if (!why.empty()) {
    text += ' ';
    text += escaped(why);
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

}  // namespace

std::string request_text(const Command& command) {
  std::string text;
  switch (command.verb) {
    case Verb::get:
      append_word(text = "GET", command.key);
      break;
    case Verb::put:
      append_word(text = "PUT", command.key);
      append_word(text, command.value);
      break;
    case Verb::erase:
      append_word(text = "DELETE", command.key);
      break;
    case Verb::compare_and_set:
      append_word(text = "CAS", command.key);
      append_word(text, command.expected);
      append_word(text, command.value);
      break;
    case Verb::ping:
      text = "PING";
      break;
    case Verb::scan:
    case Verb::expire:
    case Verb::view:
    case Verb::update:
    case Verb::backup:
    case Verb::read_group:
    case Verb::write_group:
    case Verb::batch:
      text = "BATCH of " + std::to_string(command.writes.size());
      break;
  }
  return text;
}

std::string answer_text(Verb verb, const Reply& reply) {
  std::string text;
  switch (reply.status) {
    case Status::ok:
      if (verb != Verb::get) {
        return "OK";
      }
      return "VALUE " + escaped(reply.value);
    case Status::not_found:
      return "NOT_FOUND";
    case Status::conflict:
      return "CONFLICT";
    case Status::bad_request:
      append_reason(text, "ERROR", reply.why);
      return text;
    case Status::aborted:
      append_reason(text, "ABORTED", reply.why);
      return text;
    case Status::unavailable:
      append_reason(text, "UNAVAILABLE", reply.why);
      return text;
    case Status::unknown:
      append_reason(text, "UNKNOWN", reply.why);
      return text;
  }
  return "?";
}

std::string duration_text(Duration duration) {
  const auto us = static_cast<double>(duration.count());
  return us < 1000  ? fmt::format("{:.0f} us", us)
         : us < 1e6 ? fmt::format("{:.2f} ms", us / 1e3)
                    : fmt::format("{:.2f} s", us / 1e6);
}

std::string_view without_stray_blanks(std::string_view line) {
  if (line.ends_with('\r')) {
    line.remove_suffix(1);
  }
  const std::size_t begin = std::min(line.find_first_not_of(blanks), line.size());
  line.remove_prefix(begin);
  if (begins_with_word(line, "put")) {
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
  if (begins_with_word(line, "put") || begins_with_word(line, "putfor")) {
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

}  // namespace kv::client
