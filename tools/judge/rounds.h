// The plan of the faults that the judge plays by default. Each round aims at known mistakes.
//
// A stage does not last for a fixed time, but until an event such as a successful write. So a
// program that elects a leader in 4 s gets the same rounds as one that needs 0.2 s. The slower
// program's run only takes longer.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "common/core/ids.h"
#include "common/core/random.h"
#include "tools/judge/stage.h"

namespace kv::judge {

class Schedules;

class Rounds {
 public:
  enum class Kind : std::uint8_t {
    minority,
    pause,
    laggards,
    shift,
    late_appends,
    rivals,
    late_rival,
    succession,
    duels,
    late_acknowledgements,
    figure_8,
    late_votes,
    reinstate,
    late_forwards,
    shuffle,
    race,
    storm,
    odd_partition,
    kill_leader,
    kill_all,
    // With --grade, each test starts new processes, and can't learn from earlier rounds. So a test
    // may begin with these two rounds, to learn how the program elects:
    election,  // measures how long an election takes
    choice     // finds out whether the nodes ask for pre-votes
  };

  Rounds(std::uint32_t nodes, bool kills, Random random);
  Rounds(std::uint32_t nodes, std::vector<Kind> plan, Random random);

  static Stage calm() { return Stage::calm(); }
  /// Returns the number of rounds in the plan. Afterwards the plan repeats, with other nodes.
  std::size_t kinds() const { return plan_.size(); }
  /// Returns the stages of the next round. `election` is how long an election takes in this
  /// program. A program without a leader gets competing ballots (see duels.h) and random faults
  /// instead of the rounds that only change leaders.
  std::vector<Stage> next(NodeId leader, Duration election, bool is_leaderless = false);
  void skip() { ++played_; }
  /// Call this when a stage with `tests_choice` has timed out: the judge could not choose the
  /// leader.
  void record_failed_choice();
  /// Returns the name of the latest round. The table in docs/JUDGE.md uses the same names.
  std::string_view name() const;

 private:
  using Nodes = std::vector<NodeId>;

  std::vector<Stage> stages_of(Kind kind, NodeId leader, Duration election);
  std::vector<Stage> stages_of(Kind kind, NodeId leader, const Schedules& schedules);
  Nodes draw_order(NodeId leader);
  Nodes rotated_order(NodeId leader, std::uint64_t rotation) const;
  std::uint64_t times_played(Kind kind) const;

  const std::uint32_t nodes_;
  Random random_;
  const std::uint64_t first_rotation_;
  std::vector<Kind> plan_;
  std::uint64_t played_ = 0;
  Kind latest_ = Kind::pause;
  bool has_pre_votes_ = false;  // whether the judge guesses that the program uses pre-votes
  Nodes apart_;                 // the minority that the latest round has left cut off
};

}  // namespace kv::judge
