// Describes the faults of a cluster for people: each fault, its end, when writes stop, when the
// cluster cannot recover, and the servers' warnings.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/logs/model/run_log.h"
#include "tools/logs/steps/scene.h"

namespace kv::logs {

/// Makes one sentence for each event. A sentence names nodes only as "node 2" or "nodes 1, 2 and
/// 3", and has no times, ports, paths or process IDs. The scene's postscript may give advice, such
/// as the command that restarts a node. Each run needs an object of its own.
class FaultWords {
 public:
  /// The first `random_failures_max` random failures of roles each get a sentence. Later failures
  /// are only counted, and summarized once in each `summary_interval`.
  static constexpr std::uint64_t random_failures_max = 3;
  static constexpr Micros summary_interval = 60'000'000;

  /// Returns the sentences about a step. Call this right after `log.observe(step)`, and pass the
  /// result of that call as `changes`. If the step `matters`, a random failure always gets a
  /// sentence.
  std::vector<Scene> describe(const Step& step, std::span<const Change> changes, const RunLog& log,
                              bool matters = false);
  /// Returns a summary of the unreported random failures, if `summary_interval` has passed by `at`.
  std::vector<Scene> sum_up(Micros at);
  /// Returns the sentence for a line that `node` wrote to its standard error. The result is empty
  /// if the node has already logged the same text as advice, so that it is not shown twice.
  std::string describe_warning(std::uint32_t node, std::string_view line) const;

 private:
  bool is_summed_up(const Change& change, Micros at, bool matters, std::vector<Scene>& out);
  void describe_consequences(const RunLog& log, bool is_silent, std::vector<Scene>& out);
  std::string warning_of(const Step& advice, const RunLog& log) const;

  Availability told_;
  std::uint64_t random_failures_ = 0;
  std::set<std::pair<std::uint32_t, Role>> told_dead_;
  std::map<Role, std::uint64_t> untold_failures_;
  Micros summed_up_at_ = 0;
  std::set<std::pair<std::uint32_t, std::string>> advice_;  // the advice that each node has logged
};

}  // namespace kv::logs
