// One run of a judged program: its start, the load with faults, and a last read of every key.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "common/sim/scenario/scenario.h"
#include "tools/judge/programs.h"
#include "tools/judge/record.h"

namespace kv::judge {

struct TestRun;

struct RunOptions {
  Programs::Options programs;
  /// From the start until the faults end. The first round is always played to its end.
  Duration length = std::chrono::seconds{40};
  /// Instead of `length`, the program's speed decides: see RoundPlayer::has_played_enough().
  bool plays_all_rounds = false;
  std::uint32_t rate = 200;
  bool kills = false;
  std::optional<sim::Scenario> scenario;  // instead of the rounds
  std::uint64_t seed = 1;
  /// Receives a line for the user when the faults change. It may be empty.
  std::function<void(const std::string&)> tell;
  /// Of a grade. It replaces the warm-up, the rounds and the last reads, and allows no services.
  const TestRun* test = nullptr;
  Duration progress_within = std::chrono::seconds{15};
  std::uint32_t value_block = 0;  // see Clients::value_blocks
};

/// For the first acknowledged writes, and for the last reads.
inline constexpr Duration warm_up_max = std::chrono::seconds{15};
inline constexpr Duration read_back_max = std::chrono::seconds{15};

/// It ends early after a wrong answer, a failure of a node, or a signal. No node is left.
Record run_judged(sockets::EventLoop& loop, cluster::ProcessGuard& guard, host::Log& log,
                  const RunOptions& options);

}  // namespace kv::judge
