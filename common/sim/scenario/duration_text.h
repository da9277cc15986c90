// Durations as people write them in scenarios: 250us, 20ms, 1.5s.
#pragma once

#include <cstdint>
#include <string>

#include "common/core/time.h"

namespace kv::sim {

std::string format_duration(Duration duration);

namespace text {

/// Returns `value / scale` as a decimal number. `scale` must be a power of ten.
std::string format_decimal(std::uint64_t value, std::uint64_t scale);

}  // namespace text
}  // namespace kv::sim
