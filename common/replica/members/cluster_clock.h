// Computes the time and the memory limit that a replica adds to each command (its Stamp): the
// median of the members' clocks, and the lowest of their memory limits. So a minority of wrong
// clocks changes nothing, even if this replica's own is among them.
//
// Members report their clocks a few times a second. Each report is stored as an offset from this
// replica's monotonic clock, which nobody can set. When in doubt, the class chooses the earlier
// time, because an item that has expired is gone for good. Use it from one thread at a time.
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
  Duration utc{};  // the time since 1970; 0 means that there is no report
  std::uint64_t memory_max = 0;

  static void fields(auto& self, auto& visit) {
    visit("utc", self.utc);
    visit("memory_max", self.memory_max);
  }
};

class ClusterClock {
 public:
  /// The cluster's time is known only while a majority of the members have reported their clocks
  /// within this period.
  static constexpr Duration fresh_for = std::chrono::seconds{10};
  /// A delayed report shows too early a time. So among a node's reports within this period, the
  /// clock uses the one that was delayed least.
  static constexpr Duration best_for = std::chrono::seconds{1};

  /// Records a node's report. Also call it with this replica's own clock, right before stamp().
  void hear(NodeId node, const ClockReport& report, Instant now);
  /// Sets the nodes whose reports count.
  void set_members(std::vector<NodeId> members) { members_ = std::move(members); }
  /// Forgets a node's clock reports, so that its next report is used even if it shows an earlier
  /// time.
  void forget(NodeId node) { clocks_.erase(node); }

  /// Returns the cluster's time, or nothing if too few members have reported recently.
  std::optional<Duration> utc(Instant now) const;
  Stamp stamp(Instant now) const;

 private:
  struct Clock {
    Duration offset{};  // UTC minus the monotonic time
    Instant best_at{};
    Instant heard_at{};
    std::uint64_t memory_max = 0;
  };

  std::vector<NodeId> members_;
  std::map<NodeId, Clock> clocks_;
};

}  // namespace kv
