// Durations as people write them in scenarios: 250us, 20ms, 1.5s.
#pragma once

#include <string>

#include "common/core/time.h"

namespace kv::sim {

std::string format_duration(Duration duration);

}  // namespace kv::sim
