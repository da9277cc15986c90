#include "tools/lessons/simulated/simulated_lesson.h"

namespace kv::lessons {

Result<LessonRun> play_two_phase(const Lesson& lesson) {
  return simulate(lesson, playground::shown_two_phase(lesson.flags, Level::debug));
}

}  // namespace kv::lessons
