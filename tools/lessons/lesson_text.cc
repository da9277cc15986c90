#include "tools/lessons/lesson_text.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/core/joined.h"
#include "common/core/text/wrapping.h"
#include "common/core/transformed.h"
#include "tools/lessons/replica_states.h"
#include "tools/lessons/timeline.h"

namespace kv::lessons {
namespace {

using logs::take_item;

std::string lines_of(std::string_view words) {
  return wrapped("", words, 0, columns_max);
}

bool is_picture(std::string_view lines) {
  return lines.starts_with("  │");
}

/// Removes one line of a sentence, one picture, or one step with its further lines.
std::string_view take_row(std::string_view& lines) {
  const std::string_view all = lines;
  do {
    take_item(lines, '\n');
  } while (lines.starts_with("   ") || (is_picture(all) && is_picture(lines)));
  return all.substr(0, all.size() - lines.size());
}

std::string rule_text(const Lesson& lesson) {
  return lines_of(fmt::format("The rule is in {}, in {}.", lesson.rule, lesson.rule_file));
}

}  // namespace

std::string list_text(const std::vector<Lesson>& lessons) {
  std::string text;
  for (const Lesson& lesson : lessons) {
    text += fmt::format("{} {:<17}{}\n", lesson.phase, lesson.name, lesson.question);
  }
  return text + "\nThe number is the phase.\n";
}

std::string question_text(const Lesson& lesson) {
  return lines_of(fmt::format("Phase {}: {}", lesson.phase, lesson.question));
}

std::string introduction_text(const Lesson& lesson) {
  return "\n" + lines_of(lesson.introduction);
}

/// The patch's first line describes the copy. Its diffs follow.
std::string removal_text(const Lesson& lesson) {
  if (lesson.patch.empty()) {
    return "\n" + lines_of(lesson.unsafe_text);
  }
  std::string_view rest = lesson.patch;
  std::string text = "\n" + lines_of(take_item(rest, '\n'));
  while (!rest.empty()) {
    std::string_view line = take_item(rest, '\n');
    if (line.starts_with("+++ b/")) {
      text += fmt::format("  {}:\n", line.substr(std::string_view{"+++ b/"}.size()));
    } else if ((line.starts_with('-') || line.starts_with('+')) && !line.starts_with("--- ")) {
      text += wrapped("  ", line.substr(0, line.find("  // ", 3)), 7, columns_max);
    }
  }
  return text;
}

std::string steps_text(const Lesson& lesson, const LessonRun& run) {
  const Timeline timeline{run, lesson.phase};
  const std::vector<logs::Micros> bounds = section_bounds(lesson, run);
  const std::size_t begun = bounds.size() - 1;
  std::string text;
  for (std::size_t i = 0; i < begun; ++i) {
    const Section& section = lesson.sections[i];
    text +=
        "\n" + lines_of(section.text) + timeline.text_of(bounds[i], bounds[i + 1], section.shown);
    text += section.ends_with_picture ? picture_of(run, lesson.phase, bounds[i + 1]) : "";
  }
  return text;
}

std::string parted_text(std::string_view steps, std::string_view with_rule) {
  const std::string_view first_line = steps.substr(0, steps.find('\n', 1) + 1);
  with_rule.remove_prefix(std::min(with_rule.find(first_line), with_rule.size()));
  for (std::string_view rest = steps; !rest.empty() && !with_rule.empty();) {
    const std::string_view common = steps.substr(0, steps.size() - rest.size());
    const std::string_view row = take_row(with_rule);
    if (const std::string_view own = take_row(rest); own != row) {
      const std::string instead = is_picture(row) && is_picture(own) ? "the replicas have:\n"
                                  : row.starts_with("  ") && !is_picture(row)
                                      ? "the next step is:\n"
                                      : "";
      return fmt::format(
          "{}>>> Here the two runs differ. With the rule, {}>>> Without the rule:\n{}", common,
          instead.empty() ? "no step follows here.\n" : instead + std::string{row},
          steps.substr(common.size()));
    }
  }
  return {};
}

std::string answer_text(const Lesson& lesson) {
  const std::string command = "make lesson NAME=" + lesson.name + " BREAK=1";
  return "\n" + lines_of("Answer: " + lesson.answer) + rule_text(lesson) +
         (lesson.damage.empty() ? "" : "`" + command + "` plays this without the rule.\n");
}

std::string derailed_text(const Lesson& lesson, const std::vector<std::string>& mismatches) {
  return "\n" +
         lines_of(
             "The lesson's sentences are not all true of this run. If you have changed the "
             "code, this is what your change does.") +
         joined(transformed(mismatches, lines_of), "") + rule_text(lesson);
}

std::string damage_text(const Lesson& lesson, const std::vector<std::string>& damage) {
  return "\n" + lines_of("Damage: " + joined(damage, " ")) +
         (lesson.damage.empty() ? "" : lines_of("Without the rule, " + lesson.damage)) +
         rule_text(lesson);
}

}  // namespace kv::lessons
