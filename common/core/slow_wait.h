// From which length on servers log a wait at level info, so that `quintet trace` can explain slow
// operations. Shorter ones are in the log at level debug.
#pragma once

#include <chrono>

#include "common/core/level.h"
#include "common/core/time.h"

namespace kv {

inline constexpr Duration slow_wait_min = std::chrono::milliseconds{5};

constexpr Level level_of_wait(Duration took) {
  return took >= slow_wait_min ? Level::info : Level::debug;
}

}  // namespace kv
