// A replica's ClusterClock with the machine's own clocks. It warns when this machine's time of day
// differs from the cluster's.
//
// A report that a pause or a slow link has delayed shows too early a time. So it can only prove
// that this clock is behind. That it is ahead takes an answer, whose time was read after the
// question left.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/core/mutex.h"
#include "common/replica/members/cluster_clock.h"
#include "common/replica/members/members.h"
#include "replica_server/peers/peer_options.h"

namespace kv::rpc {

/// Thread-safe.
class ClockWatch {
 public:
  static constexpr Duration skew_warned = std::chrono::seconds{1};
  static constexpr Duration warn_every = std::chrono::minutes{1};

  ClockWatch(NodeId self, std::uint64_t memory_max, PeerNotice notice)
      : self_(self), memory_max_(memory_max), notice_(std::move(notice)) {}

  ClockReport report() const;
  void hear(NodeId node, const ClockReport& report);
  /// The report is the answer to a question that left at `asked_at`, or later.
  void hear_answer(NodeId node, const ClockReport& report, Instant asked_at);
  void set_members(std::vector<NodeId> members);
  /// An empty list changes nothing.
  void set_members(const MemberList& list);

  Stamp stamp();
  /// How far this machine's clock is at least ahead of the cluster's, or behind it (below 0). 0 if
  /// the reports prove neither.
  Duration skew();

 private:
  struct Answer {
    Duration utc{};
    Instant asked_at{};
  };

  std::optional<Duration> latest_utc(Instant now) const QUINTET_REQUIRES(mutex_);

  const NodeId self_;
  const std::uint64_t memory_max_;
  const PeerNotice notice_;
  Mutex mutex_;
  ClusterClock clock_ QUINTET_GUARDED_BY(mutex_);  // the cluster's time is no earlier than this
  std::vector<NodeId> members_ QUINTET_GUARDED_BY(mutex_);
  std::map<NodeId, Answer> answers_ QUINTET_GUARDED_BY(mutex_);  // the last of each node
  Instant warn_at_ QUINTET_GUARDED_BY(mutex_){};
};

}  // namespace kv::rpc
