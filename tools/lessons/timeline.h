// The steps of a whole run in the order of their times. `quintet run` tells each operation apart,
// but a lesson is about how they overlap.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/lessons/lesson_run.h"

namespace kv::lessons {

inline constexpr std::size_t columns_max = 80;

class Timeline {
 public:
  /// `run` must outlive it.
  Timeline(const LessonRun& run, std::uint32_t phase);
  Timeline(LessonRun&&, std::uint32_t) = delete;

  /// The rows of the steps with these names, from `begin` to before `end`. The name `client` stands
  /// for all requests and answers, and `fault` for nodes and roles that stop or return. A message
  /// that does not arrive has a name such as `lost heartbeat`.
  std::string text_of(logs::Micros begin, logs::Micros end,
                      const std::vector<std::string>& names) const;

 private:
  struct NamedRow {
    std::string name;
    int rank = 0;
    logs::SceneRow row;
  };

  void add_scene(const logs::Scene& scene);
  void add_decisions(logs::RunLog& log);
  void add_messages();
  void add_claim(const logs::Claim& claim, const logs::Scene* operation = nullptr);
  void name_values(const logs::Claim& claim, logs::SceneRow& row) const;

  const LessonRun& run_;
  logs::Scene common_;  // has what all claims have in common
  std::vector<NamedRow> rows_;
};

/// The time at which each section begins, up to the first whose cue never comes. A last element
/// stands for the end of the run.
std::vector<logs::Micros> section_bounds(const Lesson& lesson, const LessonRun& run);

/// Whether a log line has all these fields, which are separated by blanks.
bool has_fields(std::string_view line, std::string_view fields);

}  // namespace kv::lessons
