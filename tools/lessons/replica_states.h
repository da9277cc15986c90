// Shows the replicas of a run in terms of keys and values, and finds what has gone wrong there.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tools/lessons/lesson_run.h"

namespace kv::lessons {

using States = std::map<std::uint32_t, ReplicaState>;  // by node
States states_before(const LessonRun& run, logs::Micros before);

/// What the client got: "OK", a GET's value, or "no result" if the outcome is unknown.
std::string result_text(const checker::Operation& operation);

/// A table of the logs, locks and stores just before that time. Equal replicas share a row.
std::string picture_of(const LessonRun& run, std::uint32_t phase, logs::Micros before);

/// "blue (1)", "colour = blue": the entries from `first` to `last` in that node's log just before
/// that time. Empty if one is missing.
std::string entries_text(const LessonRun& run, std::uint32_t node, logs::Micros before,
                         std::uint64_t first, std::uint64_t last);
/// The same for all entries of which the node does not know that they are final.
std::string open_entries_text(const LessonRun& run, std::uint32_t node, logs::Micros before);

/// A sentence for each kind of damage. Empty if the run is sound.
std::vector<std::string> damage_in(const LessonRun& run, std::uint32_t phase);

}  // namespace kv::lessons
