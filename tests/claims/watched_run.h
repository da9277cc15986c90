// Plays a scenario, and keeps its log apart from what has really happened.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/sim/protocol.h"
#include "tests/claims/truth.h"
#include "tools/logs/steps/scene_reader.h"

namespace kv::claims {

struct WatchedRun {
  std::vector<logs::TimedLine> lines;
  Truth truth;
  std::optional<sim::Violation> violation{};  // of the protocol itself
};

WatchedRun watch_run(sim::Protocol& protocol, std::uint32_t phase, const sim::Scenario& scenario,
                     std::uint64_t seed);

}  // namespace kv::claims
