// Programs say Duration::max() for "as long as it takes". Added to a clock, that overflows.
#pragma once

#include <algorithm>
#include <chrono>

#include "common/core/time.h"

namespace kv {

/// From none to 100 years. That can be added to any clock, also to one that counts nanoseconds.
constexpr Duration bounded(Duration wait) {
  return std::clamp<Duration>(wait, Duration::zero(), std::chrono::years{100});
}

}  // namespace kv
