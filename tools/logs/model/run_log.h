// The one model of a run: its steps in the order of their times, and what they say about the run,
// its nodes, and the gaps in its logs. `quintet run` keeps the latest steps while the logs grow.
// The comparison reads finished logs of any size, and keeps only the steps that change the model.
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

/// Use it from one thread at a time.
class RunLog {
 public:
  static constexpr std::size_t steps_max = 200'000;
  static constexpr std::size_t refusals_max = 10'000;

  /// A line of a server, of the cluster, or of any client, in any order.
  void add(std::string_view line);
  /// The caller has left out lines of that time.
  void miss(const Interval& when) { gaps_.push_back({.when = when, .last_at = when.end}); }

  // For finished logs, instead of add() and see():
  /// Takes the facts of a line of a server or the cluster. Returns whether keep() needs its step.
  bool skim(const LineHead& head);
  /// In any order. Steps beyond steps_max are lost.
  void keep(Step step);
  /// Sees the steps that were kept.
  void finish();

  /// The steps up to that time that no earlier call has returned, sorted. Pass each to see().
  std::vector<Step> take_until(Micros until);
  /// The steps that take_until() has not returned yet.
  const std::vector<Step>& waiting() const { return waiting_; }
  std::vector<Change> see(const Step& step);

  /// Also has steps that see() has not got yet. Valid until the next take_until() or forget().
  StepWindow between(const Interval& when) const { return part_of(steps_, when); }
  void forget_before(Micros at);

  const RunFacts& facts() const { return facts_; }
  const ClusterState& cluster() const { return cluster_; }
  const Timeline& timeline() const { return cluster_.timeline(); }
  /// Whether lines of that node may be missing. Node 0: of any node.
  bool has_gap(std::uint32_t node, const Interval& when) const;
  /// When some server may lack lines of that level: `info` has the requests and answers, and
  /// `debug` the other steps. Sorted; the last may end at INT64_MAX.
  std::vector<Interval> gaps(Level level) const;
  /// As message_of(), with the reason that a replica of Raft has logged for its refusal.
  std::optional<Message> message_with_reason(const Step& step) const;

 private:
  struct Gap {
    Interval when;                 // until its node says that it logs again
    Micros last_at = INT64_MAX;    // of the last line that can be missing
    std::uint32_t node = 0;        // 0: all
    std::optional<Level> level{};  // nothing: all
  };
  /// The kind, both ends, the refuser's term, and the refused index.
  using Refusal = std::tuple<MessageKind, std::uint32_t, std::uint32_t, std::string, std::uint64_t>;

  void see_gap(const Step& step);
  bool end_gaps(const Gap& end);
  void see_refusal(const Step& step, MessageKind kind);

  TimeReader time_;
  std::vector<Step> steps_;
  std::size_t sorted_ = 0;  // of steps_
  std::vector<Step> waiting_;

  RunFacts facts_;
  ClusterState cluster_;
  std::vector<Gap> gaps_;
  std::map<std::uint32_t, Micros> started_at_;  // by node
  std::map<Refusal, Reason> refusals_;          // `unknown` if several reasons fit
};

}  // namespace kv::logs
