// A lesson as a student reads it. Each function returns whole lines that fit 80 columns.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tools/lessons/lesson_run.h"

namespace kv::lessons {

std::string list_text(const std::vector<Lesson>& lessons);

std::string question_text(const Lesson& lesson);
std::string introduction_text(const Lesson& lesson);
/// The lines that the lesson's patch removes, or its unsafe flags.
std::string removal_text(const Lesson& lesson);

/// The lesson's sentences with the steps of a run, up to the first sentence whose cue never comes.
std::string steps_text(const Lesson& lesson, const LessonRun& run);
/// The same `steps`, with a mark where they first differ from those in `with_rule`, which is a
/// whole lesson as printed. Empty if they don't differ.
std::string parted_text(std::string_view steps, std::string_view with_rule);

std::string answer_text(const Lesson& lesson);
/// `mismatches` are those of mismatches_of().
std::string derailed_text(const Lesson& lesson, const std::vector<std::string>& mismatches);
/// `damage` is that of damage_in().
std::string damage_text(const Lesson& lesson, const std::vector<std::string>& damage);

}  // namespace kv::lessons
