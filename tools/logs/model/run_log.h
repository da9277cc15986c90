// The model of a run while its logs grow: the latest steps in the order of their times, and what
// the steps so far say about the run, its nodes, and the gaps in its logs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "tools/logs/files/log_lines.h"
#include "tools/logs/model/cluster_state.h"
#include "tools/logs/model/message.h"
#include "tools/logs/model/run_facts.h"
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
  void miss(const Interval& when) { gaps_.push_back({.when = when}); }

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
  /// Whether lines of that node may be missing. Node 0: of any node.
  bool has_gap(std::uint32_t node, const Interval& when) const;
  /// As message_of(), with the reason that a replica of Raft has logged for its refusal.
  std::optional<Message> message_with_reason(const Step& step) const;

 private:
  struct Gap {
    Interval when;
    std::uint32_t node = 0;  // 0: all
    std::string level{};
  };
  /// The kind, both ends, the refuser's term, and the refused index.
  using Refusal = std::tuple<MessageKind, std::uint32_t, std::uint32_t, std::string, std::uint64_t>;

  void see_gap(const Step& step);
  void end_gaps(std::uint32_t node, std::string_view level, Micros at);
  void see_refusal(const Step& step, MessageKind kind);

  TimeReader time_;
  std::vector<Step> steps_;
  std::size_t sorted_ = 0;  // of steps_
  std::vector<Step> waiting_;

  RunFacts facts_;
  ClusterState cluster_;
  std::vector<Gap> gaps_;
  std::map<Refusal, Reason> refusals_;  // `unknown` if several reasons fit
};

}  // namespace kv::logs
