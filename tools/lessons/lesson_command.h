// `quintet lesson`: lists the lessons, or plays one.
#pragma once

#include <cstdint>
#include <initializer_list>

#include "tools/lessons/lesson_run.h"

namespace kv::lessons {

struct Player {
  std::uint32_t phase = 0;
  Result<LessonRun> (*play)(const Lesson&) = nullptr;
};

/// Returns the exit status: 1 if the run has damage, or with --without-rule if it has none.
/// `quintet` has all five players. `make lesson` builds a program with only one.
int lesson_command(std::initializer_list<Player> players, int argc, const char* const* argv);

}  // namespace kv::lessons
