// The Stamp of a cluster, as one replica sees it: the median of the members' clocks, and the lowest
// of their memory limits. So a minority of wrong clocks changes nothing, even if this replica's own
// is among them.
//
// Members report a few times a second. A report is kept as its distance from this replica's running
// time, which nobody sets. It errs towards an earlier time, because an item that has expired is
// gone for good. Use it from one thread at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/command.h"

namespace kv {

struct ClockReport {
  Duration utc{};  // since 1970; 0: there is no report
  std::uint64_t memory_max = 0;

  static void fields(auto& self, auto& visit) {
    visit("utc", self.utc);
    visit("memory_max", self.memory_max);
  }
};

class ClusterClock {
 public:
  /// The time is known while a majority of the members have reported within this time.
  static constexpr Duration fresh_for = std::chrono::seconds{10};
  /// Among the reports of this period, the one with the least delay counts.
  static constexpr Duration best_for = std::chrono::seconds{1};

  /// Takes a report. Also call it for this replica's own clock, right before stamp().
  void hear(NodeId node, const ClockReport& report, Instant now);
  /// Reports of other nodes don't count.
  void set_members(std::vector<NodeId> members) { members_ = std::move(members); }
  /// Forgets a node's reports, so that the next one counts at once.
  void forget(NodeId node) { clocks_.erase(node); }

  /// Returns nothing if too few members have reported.
  std::optional<Duration> utc(Instant now) const;
  Stamp stamp(Instant now) const;

 private:
  struct Clock {
    Duration offset{};  // UTC less the running time
    Instant best_at{};
    Instant heard_at{};
    std::uint64_t memory_max = 0;
  };

  std::vector<NodeId> members_;
  std::map<NodeId, Clock> clocks_;
};

}  // namespace kv
