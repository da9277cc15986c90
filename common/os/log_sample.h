// Bounds a log under load: it chooses which lines to keep. It is told the time.
//
// The lines of operations have a budget, and the level debug has one of its own. While a budget
// lasts, all its lines are kept. Then only samples are: some lines from the start of a second on.
// Replicas on one machine share the clock, so their samples show the same operations. Samples get
// ever rarer while the load lasts. After a pause in the load, all lines are kept again.
//
//   event=skips_lines of=debug                            lines are missing from here on …
//   event=skipped_lines of=debug count=4711 quiet_us=250  … until 250 us before this line
//
// Rare events such as elections and faults are always kept.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/level.h"
#include "common/core/time.h"

namespace kv::host {

/// Use it from one thread at a time.
class LogSample {
 public:
  // All sizes count the fields of lines, without time and level.
  static constexpr std::int64_t debug_budget_bytes = std::int64_t{1024} * 1024;
  static constexpr std::int64_t info_budget_bytes = std::int64_t{3} * 1024 * 1024;
  static constexpr std::int64_t refill_bytes_per_second = std::int64_t{8} * 1024;  // of each
  static constexpr std::int64_t sample_bytes = std::int64_t{128} * 1024;
  /// Without a line for so long, the load has paused.
  static constexpr Duration pause_min = std::chrono::milliseconds{200};
  /// A warning, or an event of no operation, is rare up to so many lines a second.
  static constexpr std::uint32_t rare_lines_max = 5;

  struct Choice {
    bool keeps = true;
    std::vector<std::string> notices{};  // the fields of lines that come first
  };
  Choice choose(WallTime now, Level level, std::string_view fields);

 private:
  class Budget {
   public:
    Budget(Level level, std::int64_t bytes) : level_(level), bytes_max_(bytes), bytes_(bytes) {}
    void on_pause(WallTime now, Choice& choice);
    void spend(WallTime now, std::int64_t bytes, Choice& choice);

   private:
    void end_gap(WallTime now, Choice& choice);
    bool fits(WallTime now, std::int64_t bytes);
    void refill(std::int64_t second);

    const Level level_;
    const std::int64_t bytes_max_;
    std::int64_t bytes_;
    std::int64_t second_ = 0;  // of the last line
    WallTime last_line_{};
    bool is_under_load_ = false;
    std::int64_t sample_bytes_left_ = 0;
    std::uint32_t samples_ = 0;  // since the budget was last full
    std::uint64_t skipped_ = 0;  // since the last line that was kept
  };

  bool is_rare(WallTime now, std::string_view fields);

  Budget debug_{Level::debug, debug_budget_bytes};
  Budget info_{Level::info, info_budget_bytes};
  std::int64_t second_ = 0;
  std::map<std::string, std::uint32_t, std::less<>> lines_by_event_;  // in that second
};

}  // namespace kv::host
