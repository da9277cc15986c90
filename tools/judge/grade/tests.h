// The tests of `quintet judge --grade`, from easy to hard. docs/JUDGE.md has their table.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "tools/judge/rounds.h"
#include "tools/judge/schedules/stage_parts.h"

namespace kv::judge {

/// The progress that a test demands of a majority: a write, perhaps a cas, and then reads.
struct Demand {
  bool is_alone = false;            // only a single client sends requests, from the start
  bool swaps = false;               // a cas follows the write
  std::uint64_t keys = UINT64_MAX;  // how many of the latest written keys must be read at the end
  /// True if only a few nodes have a log that is complete enough to win an election. A slow program
  /// then gets more time.
  bool few_can_win = false;
};

struct TestStep {
  enum class Goal : std::uint8_t {
    /// The test fails unless the nodes outside `stage.apart` make the progress that `demand`
    /// describes.
    progress,
    /// Sends load to the nodes outside `stage.apart`. The step ends when `stage.linger` has passed
    /// and `stage.writes` writes have succeeded, or at the latest after `stage.wait_max`.
    load,
    /// Like `load`, but also sends load to the nodes in `stage.apart`, which are cut off. Each of
    /// those nodes first gets a read and a write.
    load_all,
    rounds,
  };
  Goal goal = Goal::progress;
  Stage stage{.keeps_faults = true};
  Demand demand{};
};
using TestSteps = std::vector<TestStep>;

/// One run of a test. Each run starts new processes.
struct TestRun {
  enum class Needs : std::uint8_t { nothing, leader, no_leader };
  static constexpr std::size_t passes_max = 3;

  TestSteps warm_up;
  /// Returns the steps that follow the warm-up. `order` has all nodes, the leader first.
  std::function<TestSteps(const Nodes& order)> steps{};
  /// The test fails if a node of a step's `stage.apart` acknowledges a write that one of those
  /// nodes has received since the faults last changed.
  bool forbids_minority_writes = false;

  // These fields are only for a step with Goal::rounds, which plays rounds of faults:
  std::vector<Rounds::Kind> preparation{};  // these rounds measure the program's elections
  /// The rounds of the test itself; a fast program gets them up to `passes_max` times.
  std::vector<Rounds::Kind> rounds{};
  Needs needs = Needs::nothing;

  std::vector<Rounds::Kind> plan() const;
};

struct GradedTest {
  std::string_view name;
  std::string_view shown;  // the text of the result if the test passes
  std::string_view finds;  // completes the sentence "This test is designed to find"
  std::vector<TestRun> runs;
};

inline constexpr std::uint32_t graded_nodes_min = 3;
inline constexpr std::size_t tests_before_rounds = 9;

/// `nodes` must be at least graded_nodes_min. The names of the tests are the same for any number
/// of nodes.
std::vector<GradedTest> graded_tests(std::uint32_t nodes, bool kills);

}  // namespace kv::judge
