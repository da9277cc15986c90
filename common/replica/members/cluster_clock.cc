#include "common/replica/members/cluster_clock.h"

#include <algorithm>

#include <boost/container/small_vector.hpp>

namespace kv {

void ClusterClock::hear(NodeId node, const ClockReport& report, Instant now) {
  if (report.utc <= Duration{}) {
    return;
  }
  const Duration offset = report.utc - now.time_since_epoch();
  const auto [entry, is_new] = clocks_.try_emplace(node);
  Clock& clock = entry->second;
  if (is_new || offset >= clock.offset || now - clock.best_at > best_for) {
    clock.offset = offset;
    clock.best_at = now;
  }
  clock.heard_at = now;
  clock.memory_max = report.memory_max;
}

/// The result is the median of the members' clocks. A silent member still counts with its last
/// report, so that it can break a tie between the other clocks. But an old report may be wrong, and
/// too late a time would expire items early. So the result is never later than what a majority of
/// the members have reported recently.
std::optional<Duration> ClusterClock::utc(Instant now) const {
  boost::container::small_vector<Duration, 8> all;
  boost::container::small_vector<Duration, 8> fresh;
  for (const NodeId member : members_) {
    if (const auto found = clocks_.find(member); found != clocks_.end()) {
      all.push_back(found->second.offset);
      if (now - found->second.heard_at <= fresh_for) {
        fresh.push_back(found->second.offset);
      }
    }
  }
  const std::size_t majority = members_.size() / 2 + 1;
  if (fresh.size() < majority) {
    return std::nullopt;
  }
  std::sort(all.begin(), all.end());
  std::sort(fresh.begin(), fresh.end());
  return now.time_since_epoch() + std::min(all[all.size() - majority], fresh[majority - 1]);
}

Stamp ClusterClock::stamp(Instant now) const {
  const auto ms =
      std::chrono::duration_cast<std::chrono::milliseconds>(utc(now).value_or(Duration{}));
  Stamp stamp{.now_ms = std::max(static_cast<std::uint64_t>(ms.count()), Stamp::time_unknown)};
  for (const NodeId member : members_) {
    const auto found = clocks_.find(member);
    const std::uint64_t limit = found == clocks_.end() ? 0 : found->second.memory_max;
    if (limit != 0 && (stamp.memory_max == 0 || limit < stamp.memory_max)) {
      stamp.memory_max = limit;
    }
  }
  return stamp;
}

}  // namespace kv
