// The model of a run that all log tools share: the run's steps (parsed log lines) in time order,
// its settings, the state of its nodes, and the gaps in its logs.
//
// `quintet run` keeps the latest steps while the logs grow. The comparison reads finished logs of
// any size, and keeps only the steps that change the model.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "common/core/level.h"
#include "tools/logs/files/log_lines.h"
#include "tools/logs/model/cluster_state.h"
#include "tools/logs/model/message.h"
#include "tools/logs/model/step.h"

namespace kv::logs {

/// Not thread-safe: use a RunLog from one thread at a time.
class RunLog {
 public:
  static constexpr std::size_t steps_max = 200'000;
  static constexpr std::size_t refusals_max = 10'000;

  /// Adds a line of a server, of the cluster, or of any client. Lines may come in any order.
  void add(std::string_view line);
  /// Records that the caller has skipped log lines in the time `when`.
  void miss(const Interval& when) { gaps_.push_back({.when = when, .last_at = when.end}); }

  // For finished logs, call the next three methods instead of add() and observe().
  /// Updates facts() from a line of a server or the cluster. Returns true if the line changes the
  /// model; the caller must then pass the line's Step to keep().
  bool skim(const LineHead& head);
  /// Stores a step for finish(). Steps may come in any order. Steps beyond `steps_max` are dropped.
  void keep(Step step);
  /// Passes the stored steps to observe(), in time order.
  void finish();

  /// Returns the steps up to the time `until` that no earlier call has returned, sorted by time.
  /// The caller must pass each step to observe().
  std::vector<Step> take_until(Micros until);
  /// The steps that take_until() has not returned yet.
  const std::vector<Step>& waiting() const { return waiting_; }
  std::vector<Change> observe(const Step& step);

  /// Returns the steps in the time `when`, including steps not yet passed to observe(). The result
  /// is valid until the next call of take_until() or forget_before().
  StepWindow between(const Interval& when) const { return part_of(steps_, when); }
  void forget_before(Micros at);

  const RunFacts& facts() const { return facts_; }
  const ClusterState& cluster() const { return cluster_; }
  const Timeline& timeline() const { return cluster_.timeline(); }
  /// Whether log lines of `node` may be missing in the time `when`. Node 0 stands for any node.
  bool has_gap(std::uint32_t node, const Interval& when) const;
  /// Returns the times in which some server's log may lack lines of that level. `info` covers the
  /// requests and answers, and `debug` the other steps. The times are sorted, and the last may end
  /// at INT64_MAX.
  std::vector<Interval> gaps(Level level) const;
  /// Like message_of(), but adds the reason that a Raft replica has logged for its refusal.
  std::optional<Message> message_with_reason(const Step& step) const;

 private:
  struct Gap {
    Interval when;               // the gap ends when the node reports that it logs all lines again
    Micros last_at = INT64_MAX;  // the time of the last line that can be missing
    std::uint32_t node = 0;      // 0: the gap concerns all nodes
    std::optional<Level> level{};  // empty: lines of all log levels may be missing
  };
  /// Identifies a refusal by its kind, sender, receiver, the sender's term, and the refused index.
  using Refusal = std::tuple<MessageKind, std::uint32_t, std::uint32_t, std::string, std::uint64_t>;

  void on_gap(const Step& step);
  enum class Levels : std::uint8_t { same, any };
  bool end_gaps(const Gap& end, Levels levels);
  void on_refusal(const Step& step, MessageKind kind);

  TimeReader time_;
  std::vector<Step> steps_;
  std::size_t sorted_ = 0;  // how many steps at the front of steps_ are sorted
  std::vector<Step> waiting_;

  RunFacts facts_;
  ClusterState cluster_;
  std::vector<Gap> gaps_;
  std::map<std::uint32_t, Micros> started_at_;  // maps each node to the time of its latest start
  /// The logged reason of each refusal, or `unknown` if different reasons were logged for it.
  std::map<Refusal, Reason> refusals_;
};

}  // namespace kv::logs
