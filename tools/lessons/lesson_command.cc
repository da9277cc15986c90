#include "tools/lessons/lesson_command.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <string>
#include <vector>

#include "common/os/flags.h"
#include "common/os/process/standard_output.h"
#include "tools/lessons/facts.h"
#include "tools/lessons/lesson_text.h"
#include "tools/lessons/replica_states.h"

namespace kv::lessons {
namespace {

int fail(const std::string& why, int status = EXIT_FAILURE) {
  host::print_fitted_error({"quintet lesson: ", why});
  return status;
}

/// A student who edits a rule may trip a check(), which has printed its location by now.
void explain_abort(int /*signal*/) {
  constexpr std::string_view text =
      "The run has stopped. A check() is an assertion of what the rules guarantee.\n"
      "If you have changed a rule, that line shows what has gone wrong first.\n";
  [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, text.data(), text.size());
  ::_exit(EXIT_FAILURE);
}

int play(const Player& player, const Lesson& lesson) {
  if (const Result<> asked = host::print_now(question_text(lesson) + introduction_text(lesson));
      !asked) {
    return fail(asked.error().message);
  }
  const Result<LessonRun> run = player.play(lesson);
  if (!run) {
    return fail(run.error().message);
  }
  const std::vector<std::string> damage = damage_in(*run, lesson.phase);
  const std::vector<std::string> mismatches = mismatches_of(lesson, *run, Rule::kept);
  fmt::print("{}{}", steps_text(lesson, *run),
             !damage.empty()      ? damage_text(lesson, damage)
             : mismatches.empty() ? answer_text(lesson)
                                  : derailed_text(lesson, mismatches));
  return damage.empty() && mismatches.empty() ? EXIT_SUCCESS : EXIT_FAILURE;
}

int play_without_rule(const Player& player, Lesson lesson, const std::string& file) {
  std::string with_rule;
  logs::FileTally tally;
  const auto keep = [&with_rule](std::string_view line) { with_rule.append(line) += '\n'; };
  if (const Result<> read = logs::read_lines(file, keep, tally); !read) {
    return fail(read.error().message);
  }
  if (!with_rule.starts_with(question_text(lesson))) {
    return fail(file + " is not the output of `quintet lesson " + lesson.name + "`");
  }
  lesson.flags = lesson.unsafe_flags.empty() ? lesson.flags : lesson.unsafe_flags;
  const Result<LessonRun> run = player.play(lesson);
  if (!run) {
    return fail(run.error().message);
  }
  const std::vector<std::string> damage = damage_in(*run, lesson.phase);
  const std::string steps = parted_text(steps_text(lesson, *run), with_rule);
  if (damage.empty() || steps.empty()) {
    return fail(
        "the run has no damage, so this program may still have the rule. `make lesson NAME=" +
        lesson.name + " BREAK=1` builds a copy without it");
  }
  const std::vector<std::string> mismatches = mismatches_of(lesson, *run, Rule::removed);
  fmt::print("{}{}{}{}{}", question_text(lesson), introduction_text(lesson), removal_text(lesson),
             steps,
             mismatches.empty() ? damage_text(lesson, damage) : derailed_text(lesson, mismatches));
  return mismatches.empty() ? EXIT_SUCCESS : EXIT_FAILURE;
}

}  // namespace

int lesson_command(std::initializer_list<Player> players, int argc, const char* const* argv) {
  host::Flags flags{"quintet lesson",
                    "Plays a moment at which a rule of a phase matters, and explains its steps."};
  std::vector<std::string> names;
  std::string with_rule;
  flags.add_rest("NAME", names, "the lesson; without one, all are listed with their phases");
  flags.add("--without-rule", with_rule,
            "for `make lesson BREAK=1`: this program is a copy without the lesson's rule, and FILE "
            "has the lesson as the original has printed it",
            "FILE");
  flags.finally([&] {
    return names.size() > 1 || (names.empty() && !with_rule.empty())
               ? Error{"name exactly one lesson"}
               : Result<>{};
  });
  if (const auto exit_code = flags.parse(argc, argv)) {
    return *exit_code;
  }
  const Result<std::vector<Lesson>> lessons = all_lessons();
  if (!lessons) {
    return fail(lessons.error().message);
  }
  if (names.empty()) {
    fmt::print("{}", list_text(*lessons));
    return EXIT_SUCCESS;
  }
  const auto lesson = std::ranges::find(*lessons, names.front(), &Lesson::name);
  if (lesson == lessons->end()) {
    return fail("'" + names.front() + "' is no lesson; `quintet lesson` lists them",
                host::Flags::exit_wrong_flag);
  }
  if (!with_rule.empty() && lesson->damage.empty()) {
    return fail(lesson->name + " has no rule to remove", host::Flags::exit_wrong_flag);
  }
  const auto* const player = std::ranges::find(players, lesson->phase, &Player::phase);
  if (player == players.end()) {
    return fail("this program was built without the lesson's phase: run `make lesson NAME=" +
                lesson->name + "`");
  }
  std::signal(SIGABRT, explain_abort);
  return with_rule.empty() ? play(*player, *lesson)
                           : play_without_rule(*player, *lesson, with_rule);
}

}  // namespace kv::lessons
