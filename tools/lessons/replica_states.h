// Shows the replicas of a run in terms of keys and values, and finds what has gone wrong there.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/lessons/lesson_run.h"

namespace kv::lessons {

/// A table of the logs, locks and stores just before that time. Equal replicas share a row.
std::string picture_of(const LessonRun& run, std::uint32_t phase, logs::Micros before);

/// A sentence for each kind of damage. Empty if the run is sound.
std::vector<std::string> damage_in(const LessonRun& run, std::uint32_t phase);

}  // namespace kv::lessons
