// Plays one run of a graded test, step by step. The caller passes in the time and the answers. If a
// majority makes no progress, a minority writes, or a round of faults can't create the situation
// that it tests, the player notes that in the Record.
#pragma once

#include <optional>

#include "tools/judge/grade/progress_check.h"
#include "tools/judge/round_player.h"

namespace kv::judge {

class TestPlayer {
 public:
  /// `rounds` must have been built from `run.plan()`.
  TestPlayer(TestRun run, Nodes nodes, Duration progress_within, Router& router,
             RoundPlayer& rounds, Clients& clients, Record& record, RoundPlayer::Actions actions);

  /// Advances the test, and returns false when the test is over. Call it often, but not while a
  /// node starts. `stall` is how long the machine has stalled since the last call.
  bool tick(Instant now, Duration stall);
  void on_answer(Instant now, const Request& request);
  /// While this is true, the clients must begin no requests. `time` counts from the start of the
  /// run.
  bool is_quiet(Duration time) const {
    return began_ == never || (check_ && check_->is_quiet(time));
  }

 private:
  void begin_step(Instant now);
  bool next_step();
  /// The next four functions return whether the current step continues.
  bool play_step(Instant now, Duration stall);
  bool play_rounds(Instant now);
  bool end_stalled_round();
  bool end_rounds(std::string_view why);
  void record_played_round();
  void record_minority_write(const Request& request);

  const TestRun run_;
  const Nodes nodes_;
  const Duration progress_within_;
  Router& router_;
  RoundPlayer& rounds_;
  Clients& clients_;
  Record& record_;
  const RoundPlayer::Actions actions_;

  TestSteps steps_;
  std::size_t step_ = 0;
  Instant began_ = never;  // when the step began; `never` while its nodes are starting
  /// When the first step with the current faults began; `never` between a change of the faults and
  /// that step.
  Instant unchanged_since_ = never;
  std::uint32_t writes_ = 0;
  std::optional<ProgressCheck> check_;
  std::size_t rounds_begun_ = 0;
  bool has_played_round_ = false;  // a round of faults has created the situation that it tests
};

}  // namespace kv::judge
