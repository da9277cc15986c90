// Checks what a lesson's sentences say of a run against the states of its replicas.
// tools/lessons/README.md lists the questions that a fact can ask.
#pragma once

#include <string>
#include <vector>

#include "tools/lessons/lesson_run.h"

namespace kv::lessons {

/// A sentence for each fact that is false in this run or asks an unknown question, and for the
/// first cue that never comes. Empty if the lesson is true of the run.
std::vector<std::string> mismatches_of(const Lesson& lesson, const LessonRun& run, Rule rule);

}  // namespace kv::lessons
