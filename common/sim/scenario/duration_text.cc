#include "common/sim/scenario/duration_text.h"

#include <fmt/format.h>

namespace kv::sim {

std::string format_duration(Duration duration) {
  // fmt prints the fewest digits that give the same double. Up to 15 digits (31 years) are exact.
  const auto us = static_cast<double>(duration.count());
  if (duration == Duration::zero() || us >= 1e6) {
    return fmt::format("{}s", us / 1e6);
  }
  return us < 1e3 ? fmt::format("{}us", us) : fmt::format("{}ms", us / 1e3);
}

}  // namespace kv::sim
