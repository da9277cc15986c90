// A lesson is a scenario with its sentences. It comes from a file in its phase's folder lessons/.
// tools/lessons/README.md is normative for the text.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"

namespace kv::lessons {

/// The build copies these into the program.
struct LessonFile {
  std::string_view path;  // "phase5_raft/lessons/figure-8.lesson"
  std::string_view text;
  std::string_view patch{};  // that removes the rule; empty if there is none
};
std::span<const LessonFile> lesson_files();

/// A sentence, and the steps up to the next one.
struct Section {
  std::string cue;  // the fields of the log line at which it begins
  std::string text;
  std::vector<std::string> shown;  // the names of its steps; all others are left out
  bool ends_with_picture = false;
};

enum class Rule : std::uint8_t { kept, removed };

/// What a sentence says of the run, in a form that facts.h can check.
struct StatedFact {
  std::size_t line = 0;
  std::size_t sections_above = 0;  // it holds when these have ended
  std::optional<Rule> only_if;
  std::string question;  // "holds blue"
  std::string answer;    // "1, 2"
};

/// In phases 1 and 2: what the lesson does next.
struct Action {
  std::string verb;
  std::string request;  // as typed at a client's prompt
};

struct Lesson {
  std::string name;
  std::string path;
  std::uint32_t phase = 0;
  std::uint64_t number = 0;  // its place in the list; 0: the file has only a story

  std::string scenario;  // its lines have the same numbers as in the file
  std::uint64_t seed = 1;
  std::string flags;
  std::vector<Action> actions;

  std::string question;
  std::string introduction;
  std::vector<Section> sections;
  std::vector<StatedFact> facts;
  std::string answer;
  std::string rule;  // a function
  std::string rule_file;

  std::string damage;        // what happens without the rule; empty: it can't be removed
  std::string unsafe_flags;  // replace `flags`, where no patch removes the rule
  std::string unsafe_text;
  std::string patch;
};

/// The error names the file and the line.
Result<Lesson> read_lesson(const LessonFile& file);

/// In the order of their numbers, without the files that have only a story.
Result<std::vector<Lesson>> all_lessons();

}  // namespace kv::lessons
