// Makes scenes of what no operation's scene has: elections, blocked transactions, catching up, and
// the writes of clients whose requests are not logged. It leaves out what only repeats.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "tools/logs/model/run_log.h"
#include "tools/logs/steps/scene.h"

namespace kv::logs {

/// Give it messages and steps in the order of their times.
class SideScenes {
 public:
  /// A scene ends after such a silence, and lasts at most so long.
  static constexpr Micros silence_least = 100'000;
  static constexpr Micros length_max = 500'000;
  /// A scene has so many messages about leaders and members, and so many others. It counts the
  /// rest.
  static constexpr std::size_t election_messages_max = 1000;
  static constexpr std::size_t other_messages_max = 32;
  /// The same message within this time is a copy.
  static constexpr Micros copy_within = 5'000'000;
  /// A leader misses a voter for about so long before it steps down.
  static constexpr Micros missed_for = 250'000;
  static constexpr std::size_t remembered_max = 4096;  // messages; also blocked participants
  /// Writes without a logged request are shown at most so often.
  static constexpr Micros repetition_interval = 1'000'000;

  /// `operation_runs`: then messages for writes are in an operation's scene.
  void add(const Message& message, bool operation_runs);
  /// Call it before `log` sees this step of a server.
  void add(const Step& step, const RunLog& log, bool operation_runs);

  /// The scene that has ended by then, unless it has only messages of kinds that were shown since
  /// forget(). So an election that nobody can win is shown once.
  std::optional<Scene> take(Micros now);
  /// When the scene began that has not ended yet; INT64_MAX if there is none.
  Micros open_since() const { return open_ ? open_->at : INT64_MAX; }
  /// Something else was shown, so the next scene is news again.
  void forget() { kinds_shown_.clear(); }

 private:
  struct Term {
    NodeSet candidates;
    bool is_over = false;  // it has a leader, or its split vote is told
  };

  bool is_copy(const Message& message);
  void add(Claim claim, StepTopic topic);
  void add_dead_voters(const Step& step, const RunLog& log);
  void add_candidacy(const Step& step);
  void add_victory(const Step& step, const RunFacts& run);
  void add_doubt(const Step& step);

  std::optional<Scene> open_;
  StepTopic topic_ = StepTopic::other;
  Micros last_at_ = 0;
  std::size_t election_messages_ = 0;
  std::size_t other_messages_ = 0;
  std::map<std::string, Micros> sent_;  // each message's ends and fields, and its last time
  std::set<std::tuple<MessageKind, Reason, std::string>> kinds_shown_;
  Micros shown_at_ = 0;
  std::map<std::uint64_t, Term> terms_;                      // the latest ones of Raft
  std::set<std::pair<std::uint32_t, std::string>> blocked_;  // participants and transactions
};

}  // namespace kv::logs
