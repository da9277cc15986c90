#include "tools/lessons/simulated/simulated_lesson.h"

namespace kv::lessons {

Result<LessonRun> play_paxos(const Lesson& lesson) {
  return simulate(lesson, playground::shown_paxos(lesson.flags, Level::debug));
}

}  // namespace kv::lessons
