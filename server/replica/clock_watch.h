// Feeds a replica's ClusterClock from the machine's real clocks, and warns when this machine's time
// of day differs from the cluster's.
//
// A report that a pause or a slow link has delayed shows too early a time. So a plain report can
// only prove that the local clock is behind. To prove that the local clock is ahead, the watch
// needs the answer to a poll, because the peer read its clock after the poll was sent.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/core/mutex.h"
#include "common/replica/members/cluster_clock.h"
#include "common/replica/members/members.h"
#include "server/replica/peers/peer_options.h"

namespace kv::server {

/// Thread-safe.
class ClockWatch {
 public:
  static constexpr Duration skew_warned = std::chrono::seconds{1};
  static constexpr Duration warn_every = std::chrono::minutes{1};

  ClockWatch(NodeId self, std::uint64_t memory_max, PeerNotice notice)
      : self_(self), memory_max_(memory_max), notice_(std::move(notice)) {}

  /// Replaces the limit in this replica's reports and stamps.
  void set_memory_max(std::uint64_t bytes) { memory_max_ = bytes; }
  ClockReport report();
  void hear(NodeId node, const ClockReport& report);
  /// Records a report that answers a poll. The poll was sent at `asked_at` or later.
  void hear_answer(NodeId node, const ClockReport& report, Instant asked_at);
  void set_members(std::vector<NodeId> members);
  /// Makes the voters of `list` the members. A list without voters changes nothing.
  void set_members(const MemberList& list);

  /// See LoopEnvironment::stamp().
  Stamp stamp(FeatureLevel level, std::optional<std::uint64_t> store_ms);
  /// Returns how far the store's time is ahead of the members' clocks; 0 if that is unknown.
  std::uint64_t time_ahead_ms();
  /// Returns the proven difference between this machine's clock and the cluster's: positive if this
  /// clock is ahead, negative if it is behind. Returns 0 if the reports prove neither.
  Duration skew();

 private:
  struct Answer {
    Duration utc{};
    Instant asked_at{};
  };

  ClockReport read_own_clock() QUINTET_REQUIRES(mutex_);
  std::optional<Duration> latest_utc(Instant now) const QUINTET_REQUIRES(mutex_);

  const NodeId self_;
  std::atomic<std::uint64_t> memory_max_;
  const PeerNotice notice_;
  Mutex mutex_;
  ClusterClock clock_ QUINTET_GUARDED_BY(mutex_);  // a lower bound of the cluster's time
  std::vector<NodeId> members_ QUINTET_GUARDED_BY(mutex_);
  std::map<NodeId, Answer> answers_ QUINTET_GUARDED_BY(mutex_);  // each node's last answer
  Instant warn_at_ QUINTET_GUARDED_BY(mutex_){};
};

}  // namespace kv::server
