#include "tools/lessons/lesson.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "common/wire/text_encoding.h"
#include "tools/logs/files/log_lines.h"

namespace kv::lessons {
namespace {

using logs::take_item;

std::string_view without_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t\r") + 1);
}

class LessonReader {
 public:
  explicit LessonReader(Lesson& lesson) : lesson_(lesson) {}

  Result<> read_line(std::string_view line);
  std::size_t line_number() const { return line_number_; }

 private:
  Result<> read_directive(std::string_view line);
  Result<> read_sentences(std::string_view word, std::string_view rest);
  Result<> read_fact(std::string_view rest, std::optional<Rule> only_if);

  Lesson& lesson_;
  std::size_t line_number_ = 0;
  std::vector<std::string> shown_;
  std::string* text_ = nullptr;  // where indented lines go
  bool is_in_story_ = false;
};

Result<> LessonReader::read_line(std::string_view line) {
  ++line_number_;
  const std::string_view words = without_blanks(line);
  is_in_story_ = is_in_story_ || line.starts_with("story ");
  if (is_in_story_ || words.empty() || words.starts_with('#')) {
    return {};
  }
  if (words.data() == line.data()) {
    text_ = nullptr;
    return read_directive(words);
  }
  if (text_ == nullptr) {
    return Error{"only 'lesson', 'say', 'answer', 'damage' and 'without' may have indented text"};
  }
  text_->append(text_->empty() ? "" : " ").append(words);
  return {};
}

Result<> LessonReader::read_directive(std::string_view line) {
  std::string_view rest = line;
  const std::string_view word = take_item(rest, ' ');
  if (word == "nodes" || word == "at" || word == "end") {
    lesson_.scenario += line;
  } else if (word == "seed") {
    const auto seed = logs::number_of(rest);
    if (!seed) {
      return Error{"the seed must be a whole number"};
    }
    lesson_.seed = *seed;
  } else if (word == "flags") {
    lesson_.flags = rest;
  } else if (word == "without") {
    lesson_.unsafe_flags = rest;
    text_ = &lesson_.unsafe_text;
  } else if (word == "do") {
    const std::string_view verb = take_item(rest, ' ');
    lesson_.actions.push_back({std::string{verb}, std::string{rest}});
  } else if (word == "fact") {
    return read_fact(rest, std::nullopt);
  } else if (word == "fact-with-rule") {
    return read_fact(rest, Rule::kept);
  } else if (word == "fact-without-rule") {
    return read_fact(rest, Rule::removed);
  } else {
    return read_sentences(word, rest);
  }
  return {};
}

Result<> LessonReader::read_fact(std::string_view rest, std::optional<Rule> only_if) {
  const std::string_view question = without_blanks(take_item(rest, ':'));
  if (rest.empty()) {
    return Error{"a fact must have the form `fact QUESTION: ANSWER`"};
  }
  lesson_.facts.push_back({.line = line_number_,
                           .sections_above = lesson_.sections.size(),
                           .only_if = only_if,
                           .question = std::string{question},
                           .answer = std::string{without_blanks(rest)}});
  return {};
}

Result<> LessonReader::read_sentences(std::string_view word, std::string_view rest) {
  if (word == "lesson") {
    lesson_.number = logs::number_of(take_item(rest, ' ')).value_or(0);
    lesson_.question = rest;
    text_ = &lesson_.introduction;
    return lesson_.number == 0 ? Error{"this line must have the form `lesson NUMBER QUESTION`"}
                               : Result<>{};
  }
  if (word == "show") {
    for (shown_.clear(); !rest.empty();) {
      shown_.emplace_back(without_blanks(take_item(rest, ',')));
    }
  } else if (word == "say") {
    lesson_.sections.push_back({.cue = std::string{rest}, .text = {}, .shown = shown_});
    text_ = &lesson_.sections.back().text;
  } else if (word == "picture" && !lesson_.sections.empty()) {
    lesson_.sections.back().ends_with_picture = true;
  } else if (word == "answer") {
    lesson_.rule = take_item(rest, ' ');
    lesson_.rule_file = rest;
    text_ = &lesson_.answer;
  } else if (word == "damage") {
    text_ = &lesson_.damage;
  } else {
    return Error{fmt::format("'{}' is no directive here; see tools/lessons/README.md", word)};
  }
  return {};
}

}  // namespace

Result<Lesson> read_lesson(const LessonFile& file) {
  Lesson lesson;
  lesson.name = std::filesystem::path{file.path}.stem();
  lesson.path = file.path;
  lesson.phase = static_cast<std::uint32_t>(file.path.at(std::string_view{"phase"}.size()) - '0');
  lesson.patch = file.patch;
  LessonReader reader{lesson};
  const std::string text{wire::plain_text(file.text)};
  for (std::string_view rest = text; !rest.empty();) {
    if (const Result<> read = reader.read_line(take_item(rest, '\n')); !read) {
      return Error{fmt::format("{}:{}: {}", file.path, reader.line_number(), read.error().message)};
    }
    lesson.scenario += '\n';
  }
  return lesson;
}

Result<std::vector<Lesson>> all_lessons() {
  std::vector<Lesson> lessons;
  for (const LessonFile& file : lesson_files()) {
    Result<Lesson> lesson = read_lesson(file);
    if (!lesson) {
      return lesson.error();
    }
    if (lesson->number != 0) {
      lessons.push_back(std::move(*lesson));
    }
  }
  std::ranges::sort(lessons, {}, &Lesson::number);
  return lessons;
}

}  // namespace kv::lessons
