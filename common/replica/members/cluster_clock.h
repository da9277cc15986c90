// Computes the time and the memory limit that a replica adds to each command (its Stamp): the
// median of the members' clocks, and the lowest of their memory limits. So a minority of wrong
// clocks changes nothing, even if this replica's own is among them.
//
// Members report their clocks a few times a second. Each report is stored as an offset from this
// replica's monotonic clock, which nobody can set. When in doubt, the class chooses the earlier
// time, because an item that has expired is gone for good. Use it from one thread at a time.
//
// If most clocks are set back, the store's time must go on (kv/items/store_time.h). So each replica
// also has a *kept time*, which rises with the median and with its store's time, and otherwise runs
// on by the monotonic clock. Replicas report that too, and stamp with its median. They must agree
// on it: a lock ends early if one replica stamps its start, and another has a later time. After
// a restart of all replicas, or `fresh_for` without a majority, it resumes at the store's time.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/core/ids.h"
#include "common/core/time.h"
#include "common/kv/command.h"
#include "common/kv/items/store_time.h"

namespace kv {

struct ClockReport {
  /// A replica without spare memory reports this `memory_max`. It binds only while it is fresh, so
  /// a replica that has died in a shortage stops no writes.
  static constexpr std::uint64_t limit_in_shortage = 1;

  Duration utc{};  // the time since 1970; 0 means that there is no report
  std::uint64_t memory_max = 0;
  Duration kept{};  // the kept time at that moment; 0: the sender has none yet

  static void fields(auto& self, auto& visit) {
    visit("utc", self.utc);
    visit("memory_max", self.memory_max);
    visit("kept", self.kept);
  }
};

class ClusterClock {
 public:
  /// The cluster's time is known only while a majority of the members have reported their clocks
  /// within this period.
  static constexpr Duration fresh_for = std::chrono::seconds{10};
  /// A delayed report shows too early a time. So the clock follows a node back only after its
  /// reports have been earlier for this long. The backlog after a pause arrives much faster.
  static constexpr Duration best_for = std::chrono::seconds{1};
  /// Delays explain a difference of up to this much between two times of the cluster.
  static constexpr Duration delay_max = std::chrono::seconds{1};

  /// Records a peer's report.
  void hear(NodeId node, const ClockReport& report, Instant now);
  /// Records this replica's own clock and limit, and returns them with its kept time. Call it for
  /// each report to a peer, and right before stamp().
  ClockReport report(NodeId self, ClockReport own, Instant now);
  /// Sets the nodes whose reports count.
  void set_members(std::vector<NodeId> members) { members_ = std::move(members); }
  /// Sets the time of the latest change in this replica's store, and the cluster's level.
  void set_store_time(std::uint64_t ms, FeatureLevel level) {
    store_time_ = std::chrono::milliseconds{ms};
    may_keep_time_ = has(level, Feature::kept_time);
  }

  /// Returns the cluster's time of day, or nothing if too few members have reported recently.
  std::optional<Duration> utc(Instant now) const;
  /// Returns the time for the store. While that is ahead, it is also unknown until the kept
  /// time has settled, and has reached the time of this replica's store.
  std::optional<StoreTime> time(Instant now) const;
  /// The stamp has time(). Below level 5 it has utc(), so a store that is ahead stands still.
  Stamp stamp(Instant now, FeatureLevel level) const;
  /// Returns how far the store's time is ahead of the clocks, also while it stands still.
  std::uint64_t ahead_ms(Instant now) const;

 private:
  struct Reading {
    Duration offset{};
    Instant earlier_since = never;
    bool was_far = false;  // the last report was much earlier

    /// Returns false if the report may be much delayed.
    bool take(Duration newer, Instant now);
  };
  struct Clock {
    Reading utc;                  // from the monotonic time
    std::optional<Reading> kept;  // from slowed()
    Duration kept_ahead{};        // within the last report, so no delay changes it
    Instant heard_at{};
    std::uint64_t memory_max = 0;  // the last one outside a shortage
    bool is_short = false;

    bool is_fresh(Instant now) const { return now - heard_at <= fresh_for; }
  };

  std::optional<Duration> median(Instant now, auto value_of) const;
  const Clock* fresh_clock(NodeId member, Instant now) const;
  std::optional<Duration> shared_time(Instant now) const;
  bool may_begin_keeping(Duration utc, Instant now) const;
  void keep_time(Instant now);

  std::vector<NodeId> members_;
  std::map<NodeId, Clock> clocks_;
  std::optional<Duration> store_time_;
  /// Below level 5 the store's time stands still. A time that ran on would jump at the upgrade.
  bool may_keep_time_ = false;
  std::optional<Duration> kept_offset_;  // from slowed()
  Instant utc_known_since_ = never;
  /// After a restart of all, each replica begins at its own store's time. They need a few reports
  /// to agree. Until this moment, time() therefore returns no time that is ahead.
  Instant settles_at_{};
};

}  // namespace kv
