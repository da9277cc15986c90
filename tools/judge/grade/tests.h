// The tests of a grade, from easy to hard. docs/JUDGE.md has their table.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "tools/judge/rounds.h"
#include "tools/judge/schedules/stage_parts.h"

namespace kv::judge {

/// What the nodes of a majority must do.
struct Demand {
  bool is_alone = false;            // from the start, only a single client asks
  bool swaps = false;               // a cas follows the write
  std::uint64_t keys = UINT64_MAX;  // then they read so many of the latest keys
  bool few_can_win = false;         // some logs are behind, so a slow program gets more time
};

struct TestStep {
  enum class Goal : std::uint8_t {
    progress,  // the test fails unless the nodes that are not `apart` meet the demand
    load,      // at those nodes, for `linger` and until `writes` succeed, but at most `wait_max`
    load_all,  // also at the nodes that are `apart`; each first gets a read and a write
    rounds,
  };
  Goal goal = Goal::progress;
  Stage stage{.keeps_faults = true};
  Demand demand{};
};
using TestSteps = std::vector<TestStep>;

/// One run on new processes.
struct TestRun {
  enum class Needs : std::uint8_t { nothing, leader, no_leader };
  static constexpr std::size_t passes_max = 3;

  TestSteps warm_up;
  /// They follow the warm-up. `order` has all nodes, the leader first.
  std::function<TestSteps(const Nodes& order)> steps{};

  // For Goal::rounds:
  std::vector<Rounds::Kind> preparation{};  // shows how the program elects
  std::vector<Rounds::Kind> rounds{};       // a fast program gets up to `passes_max` passes
  Needs needs = Needs::nothing;

  std::vector<Rounds::Kind> plan() const;
};

struct GradedTest {
  std::string_view name;
  std::string_view shown;  // what a pass shows
  std::string_view finds;  // follows "This test is designed to find"
  std::vector<TestRun> runs;
};

inline constexpr std::uint32_t graded_nodes_least = 3;
inline constexpr std::size_t tests_before_rounds = 9;

/// `nodes` is at least graded_nodes_least. The names don't depend on it.
std::vector<GradedTest> graded_tests(std::uint32_t nodes, bool kills);

}  // namespace kv::judge
