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
  /// The time from the start of the run until the faults end. The first round of faults is always
  /// played to its end.
  Duration length = std::chrono::seconds{40};
  /// If this is true, `length` is ignored, and the program's speed decides how long the run takes.
  /// See RoundPlayer::has_played_enough().
  bool plays_all_rounds = false;
  std::uint32_t rate = 200;
  bool kills = false;
  /// If set, its faults replace the judge's own rounds of faults.
  std::optional<sim::Scenario> scenario;
  std::uint64_t seed = 1;
  /// Receives a line for the user when the faults change. It may be empty.
  std::function<void(const std::string&)> print_line;
  /// The run of a graded test, or null. The test's steps replace the warm-up, the rounds and the
  /// last reads, and the nodes may not use Maelstrom's services.
  const TestRun* test = nullptr;
  Duration progress_within = std::chrono::seconds{15};
  /// Selects the range of numbers that the clients write; see Clients::value_blocks.
  std::uint32_t value_block = 0;
};

/// The time limits for the first acknowledged writes, and for the reads at the end of the run.
inline constexpr Duration warm_up_max = std::chrono::seconds{15};
inline constexpr Duration read_back_max = std::chrono::seconds{15};

/// Plays one run. The run ends early after a wrong answer, a failure of a node, or a signal. No
/// node's process is left when this returns.
Record run_judged(host::EventLoop& loop, host::ProcessGuard& guard, host::Log& log,
                  const RunOptions& options);

}  // namespace kv::judge
