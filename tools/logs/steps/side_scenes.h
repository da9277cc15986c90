// Makes scenes of the messages that no operation's scene has: elections, catching up, and the
// writes of clients whose requests are not logged. It leaves out what only repeats.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "tools/logs/steps/log_window.h"
#include "tools/logs/steps/scene.h"
#include "tools/logs/steps/step_words.h"

namespace kv::logs {

class SideScenes {
 public:
  /// A scene ends after such a silence, and lasts at most so long.
  static constexpr Micros silence_least = 100'000;
  static constexpr Micros length_max = 500'000;
  static constexpr std::size_t rows_max = 16;
  /// The same message within this time is a copy.
  static constexpr Micros copy_within = 5'000'000;
  static constexpr std::size_t remembered_max = 4096;  // messages
  /// Writes without a logged request are shown at most so often.
  static constexpr Micros repetition_interval = 1'000'000;

  /// Give it the sent messages in the order of their times. `operation_runs`: then messages for
  /// writes are in an operation's scene.
  void add(const LoggedMessage& message, bool operation_runs);

  /// The scene that has ended by then, unless messages of all its names were shown since forget().
  /// So an election that nobody can win is shown once.
  std::optional<Scene> take(Micros now);
  /// When the scene began that has not ended yet; INT64_MAX if there is none.
  Micros open_since() const { return open_ ? open_->at : INT64_MAX; }
  /// Something else was shown, so the next scene is news again.
  void forget() { names_shown_.clear(); }

 private:
  bool is_copy(const LoggedMessage& message);

  std::optional<Scene> open_;
  StepTopic topic_ = StepTopic::other;
  Micros last_at_ = 0;
  std::map<std::string, Micros> sent_;  // each message's ends and fields, and its last time
  std::set<std::string> names_shown_;
  Micros shown_at_ = 0;
};

}  // namespace kv::logs
