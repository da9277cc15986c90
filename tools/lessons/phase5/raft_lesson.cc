#include "tools/lessons/simulated/simulated_lesson.h"

namespace kv::lessons {

Result<LessonRun> play_raft(const Lesson& lesson) {
  return simulate(lesson, playground::shown_raft(lesson.flags, Level::debug));
}

}  // namespace kv::lessons
