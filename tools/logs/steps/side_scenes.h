// Makes side scenes, which show events outside any operation's scene: elections, blocked
// transactions, catching up, and the writes of clients whose requests are not logged. Scenes that
// only repeat earlier ones are left out.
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

/// Collects messages and steps into side scenes. The caller must add them in time order.
class SideScenes {
 public:
  /// A scene ends after `silence_min` without a new message or step, and at the latest after
  /// `length_max`.
  static constexpr Micros silence_min = 100'000;
  static constexpr Micros length_max = 500'000;
  /// A scene shows at most this many messages about leaders and members, and this many other
  /// messages. Further messages are only counted.
  static constexpr std::size_t election_messages_max = 1000;
  static constexpr std::size_t other_messages_max = 32;
  /// A message counts as a resend if the same message was sent less than this long before.
  static constexpr Micros copy_within = 5'000'000;
  /// When a leader steps down for lack of a majority, the scene names the voters that were dead
  /// within this time before. A leader waits about this long for silent voters.
  static constexpr Micros missed_for = 250'000;
  /// At most this many sent messages, and as many blocked participants, are remembered.
  static constexpr std::size_t remembered_max = 4096;
  /// Writes without a logged request are shown at most once in this time.
  static constexpr Micros repetition_interval = 1'000'000;

  /// Adds a message. Pass true as `operation_runs` while a logged operation is in progress.
  /// Messages for writes are then skipped, because that operation's own scene shows them.
  void add(const Message& message, bool operation_runs);
  /// Adds a step of a server. Call this before `log.observe(step)`, because it needs the cluster's
  /// state from before the step.
  void add(const Step& step, const RunLog& log, bool operation_runs);

  /// Returns the open scene if it has ended by `now`. A scene is dropped if all its kinds of
  /// messages were already shown since the last call of forget(). So an election that no node can
  /// win is shown only once.
  std::optional<Scene> take(Micros now);
  /// Returns when the open scene began, or INT64_MAX if no scene is open.
  Micros open_since() const { return open_ ? open_->at : INT64_MAX; }
  /// Forgets which kinds of messages were shown, so that the next scene is shown even if it repeats
  /// an earlier scene. Call this after printing something else, such as a fault.
  void forget() { kinds_shown_.clear(); }

 private:
  struct Term {
    NodeSet candidates;
    bool is_over = false;  // the term has a leader, or its split vote was reported
  };

  bool is_copy(const Message& message);
  void add(Claim claim, StepTopic topic);
  void add_dead_voters(const Step& step, const RunLog& log);
  void add_candidacy(const Step& step);
  void add_victory(const Step& step, const RunLog& log);
  void add_doubt(const Step& step);

  std::optional<Scene> open_;
  StepTopic topic_ = StepTopic::other;
  Micros last_at_ = 0;
  std::size_t election_messages_ = 0;
  std::size_t other_messages_ = 0;
  /// Maps each message's nodes and fields to when it was last sent.
  std::map<std::string, Micros> sent_;
  std::set<std::tuple<MessageKind, Reason, std::string>> kinds_shown_;
  Micros shown_at_ = 0;
  std::map<std::uint64_t, Term> terms_;  // Raft's latest terms, by their number
  /// The participants that wait for a decision, each with the ID of its transaction.
  std::set<std::pair<std::uint32_t, std::string>> blocked_;
};

}  // namespace kv::logs
