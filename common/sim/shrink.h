// Makes a failing scenario as small as possible: fewer faults, fewer operations, better links.
//
// The shrinker uses delta debugging (Zeller and Hildebrandt 2002) for the list of faults, and then
// reduces each number.
#pragma once

#include <cstdint>
#include <functional>

#include "common/sim/scenario/scenario.h"

namespace kv::sim {

struct Shrunk {
  Scenario scenario;
  std::uint32_t runs = 0;
};

/// `fails` must return whether a scenario still breaks the same invariant. It is called at most
/// `runs_max` times. The result is a smaller scenario that failed, or else `failing` itself.
Shrunk shrink(const Scenario& failing, const std::function<bool(const Scenario&)>& fails,
              std::uint32_t runs_max);

}  // namespace kv::sim
