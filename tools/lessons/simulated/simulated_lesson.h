// Plays a lesson of phases 3 to 5 in the simulator, with the playground's network and disks.
#pragma once

#include "tools/lessons/lesson_run.h"
#include "tools/playground/views/view.h"

namespace kv::lessons {

/// The run continues after a broken invariant, so that a student sees what follows from it.
Result<LessonRun> simulate(const Lesson& lesson, playground::ShownProtocol shown);

}  // namespace kv::lessons
