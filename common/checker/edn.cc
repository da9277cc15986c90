#include "common/checker/edn.h"

#include <algorithm>
#include <utility>

namespace kv::checker {
namespace {

constexpr std::string_view edn_blanks = " \t\r\n,";
constexpr std::string_view edn_openers = "([{";
constexpr std::string_view edn_closers = ")]}";

bool is_one_of(char letter, std::string_view letters) {
  return letters.contains(letter);
}

Result<Edn> read_edn_at(std::string_view& text, std::size_t depth);

/// Clojure prints no other escapes than these.
Result<Edn> read_edn_string(std::string_view& text) {
  constexpr std::string_view escapes = "ntrbf";
  constexpr std::string_view meanings = "\n\t\r\b\f";
  Edn string{.kind = Edn::Kind::string, .text = {}};
  for (std::size_t at = 1; at < text.size(); ++at) {
    if (text[at] == '"') {
      text.remove_prefix(at + 1);
      return string;
    }
    const bool is_escaped = text[at] == '\\' && at + 1 < text.size();
    at += is_escaped ? 1 : 0;
    const std::size_t escape = is_escaped ? escapes.find(text[at]) : std::string_view::npos;
    string.text += escape == std::string_view::npos ? text[at] : meanings[escape];
  }
  return Error{"a string lacks its closing quote"};
}

Result<Edn> read_edn_collection(std::string_view& text, std::size_t depth, bool is_set) {
  const char closer = edn_closers[edn_openers.find(text.front())];
  Edn all{.kind = closer == '}' && !is_set ? Edn::Kind::map : Edn::Kind::list, .text = {}};
  text.remove_prefix(1);
  for (skip_edn_blanks(text); !text.starts_with(closer); skip_edn_blanks(text)) {
    Result<Edn> part = read_edn_at(text, depth + 1);
    if (!part) {
      return part;
    }
    all.parts.push_back(std::move(*part));
  }
  text.remove_prefix(1);
  if (all.kind == Edn::Kind::map && all.parts.size() % 2 != 0) {
    return Error{"a key of a map has no value"};
  }
  if (is_set) {
    std::ranges::sort(all.parts, {}, plain_text_of);
  }
  return all;
}

std::string_view take_edn_word(std::string_view& text) {
  const std::size_t least = text.starts_with('\\') ? 2 : 1;  // a character may be a bracket
  const std::string_view word = text.substr(0, text.find_first_of(" \t\r\n,;\"()[]{}", least));
  text.remove_prefix(word.size());
  return word;
}

Result<Edn> read_edn_at(std::string_view& text, std::size_t depth) {
  skip_edn_blanks(text);
  if (depth > Edn::depth_max) {
    return Error{"values are nested more than " + std::to_string(Edn::depth_max) + " deep"};
  }
  if (text.empty() || is_one_of(text.front(), edn_closers)) {
    return Error{"a value or a bracket is missing"};
  }
  if (text.front() == '"') {
    return read_edn_string(text);
  }
  const bool is_set = text.starts_with("#{");
  text.remove_prefix(is_set ? 1 : 0);
  if (is_one_of(text.front(), edn_openers)) {
    return read_edn_collection(text, depth, is_set);
  }
  const std::string_view word = take_edn_word(text);
  const bool is_tag = word.starts_with('#') && !word.starts_with("##") && !word.starts_with("#'");
  return is_tag ? read_edn_at(text, depth + 1) : Edn{.text = std::string{word}};
}

void append_edn(std::string& out, const Edn& value) {
  if (value.kind == Edn::Kind::word || value.kind == Edn::Kind::string) {
    const std::string_view quote = value.kind == Edn::Kind::string ? "\"" : "";
    out.append(quote).append(value.text).append(quote);
    return;
  }
  const bool is_map = value.kind == Edn::Kind::map;
  std::vector<std::string> entries;
  for (std::size_t i = 0; i < value.parts.size(); ++i) {
    const bool follows_key = is_map && i % 2 == 1;
    append_edn(follows_key ? entries.back().append(" ") : entries.emplace_back(), value.parts[i]);
  }
  if (is_map) {
    std::ranges::sort(entries);  // Clojure prints equal maps in different orders
  }
  out += is_map ? '{' : '[';
  for (const std::string& entry : entries) {
    out.append(&entry == entries.data() ? "" : " ").append(entry);
  }
  out += is_map ? '}' : ']';
}

}  // namespace

const Edn* Edn::find(std::string_view keyword) const {
  for (std::size_t i = 0; kind == Kind::map && i < parts.size(); i += 2) {
    if (parts[i].is(keyword)) {
      return &parts[i + 1];
    }
  }
  return nullptr;
}

void skip_edn_blanks(std::string_view& text) {
  while (!text.empty() && (text.front() == ';' || is_one_of(text.front(), edn_blanks))) {
    text.remove_prefix(text.front() == ';' ? std::min(text.find('\n'), text.size()) : 1);
  }
}

Result<Edn> read_edn(std::string_view& text) {
  return read_edn_at(text, 0);
}

std::size_t EdnBrackets::pass(std::string_view line) {
  for (std::size_t at = 0; at < line.size() && (in_string_ || line[at] != ';'); ++at) {
    if (line[at] == '\\') {
      ++at;
    } else if (in_string_ || line[at] == '"') {
      in_string_ = in_string_ != (line[at] == '"');
    } else if (is_one_of(line[at], edn_openers)) {
      ++depth_;
    } else if (is_one_of(line[at], edn_closers) && depth_ > 0 && --depth_ == 0) {
      return at + 1;
    }
  }
  return line.size();
}

std::string plain_text_of(const Edn& value) {
  if (value.kind == Edn::Kind::string) {
    return value.text;
  }
  std::string text;
  append_edn(text, value);
  return text;
}

}  // namespace kv::checker
