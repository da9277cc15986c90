// Tells people about the faults of a cluster: each fault, its end, when writes stop, when the
// cluster cannot recover, and what its servers warn of.
#pragma once

#include <cstddef>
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

/// A sentence names nodes only as "node 2" or "nodes 1, 2 and 3", and has no times, ports, paths or
/// process IDs. Its postscript may have advice: ": `quintet ctl restart 2` starts it".
class FaultWords {
 public:
  /// So many random failures of roles are told. Then it sums them up, once in each interval.
  static constexpr std::uint64_t random_failures_max = 3;
  static constexpr Micros summary_interval = 60'000'000;

  /// For a step that `log` has just seen, with the changes that it has made.
  std::vector<Scene> tell(const Step& step, std::span<const Change> changes, const RunLog& log);
  /// The random failures that are not told yet, if the interval is over by then.
  std::vector<Scene> sum_up(Micros at);
  /// For a line of that node's standard error. Empty if its log has the same advice.
  std::string tell_warning(std::uint32_t node, std::string_view line) const;

 private:
  bool is_summed_up(const Change& change, Micros at, std::vector<Scene>& out);
  void tell_consequences(const RunLog& log, bool is_silent, std::vector<Scene>& out);
  std::string warning_of(const Step& advice, const RunLog& log) const;

  Availability told_;
  std::uint64_t random_failures_ = 0;
  std::set<std::pair<std::uint32_t, Role>> told_dead_;
  std::map<Role, std::uint64_t> untold_failures_;
  Micros summed_up_at_ = 0;
  std::set<std::pair<std::uint32_t, std::string>> advice_;  // of each node
};

}  // namespace kv::logs
