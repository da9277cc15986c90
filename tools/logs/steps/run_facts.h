// What the lines of its servers have said about a run so far.
#pragma once

#include <cstdint>
#include <string_view>

#include "tools/logs/trace/trace_step.h"

namespace kv::logs {

struct RunFacts {
  std::uint32_t phase = 0;
  std::uint32_t nodes = 1;
  bool knows_members = false;  // `nodes` is from a list of them, and not from the flags
  bool never_syncs = false;
  bool logs_steps = false;     // with messages and syncs; simulators and release 0.3.0 don't
  bool is_leaderless = false;  // Paxos with --leader none

  void see(const LineHead& head, std::string_view fields);
};

}  // namespace kv::logs
