#include "server/http/common_metrics.h"

#include <algorithm>
#include <string_view>

#include "common/os/disk/sync_times.h"

namespace kv::server {

std::vector<host::Metric> with_common_metrics(std::vector<host::Metric> metrics) {
  using Kind = host::Metric::Kind;
  constexpr const char* help = "Does not apply to this server";
  const auto lacks = [&metrics](std::string_view name) {
    return !std::ranges::contains(metrics, name, &host::Metric::name);
  };
  for (const std::string_view name : {"applied_entries",
                                      "certificate_end_seconds",
                                      "clock_skew_seconds",
                                      "disk_bytes",
                                      "disk_free_bytes",
                                      "disk_missing_bytes",
                                      "disk_needed_bytes",
                                      "disk_refused",
                                      "evicted_total",
                                      "feature_level",
                                      "feature_level_max",
                                      "full_disks",
                                      "in_doubt",
                                      "in_doubt_oldest_seconds",
                                      "lag_entries",
                                      "memory_max_default_bytes",
                                      "paxos_round",
                                      "plays_leader",
                                      "raft_term",
                                      "silent_replicas",
                                      "slow_sync_seconds",
                                      "store_used_bytes",
                                      "writes_overloaded_total"}) {
    if (lacks(name)) {
      metrics.push_back(
          {name.ends_with("_total") ? Kind::counter : Kind::gauge, std::string{name}, help, {}, 0});
    }
  }
  if (lacks("peer_connected")) {
    metrics.push_back({Kind::gauge, "peer_connected", help, "peer=\"none\"", 1});
  }
  if (lacks("role_down")) {
    metrics.push_back({Kind::gauge, "role_down", help, "role=\"none\"", 0});
  }
  if (lacks("sync_seconds_count")) {
    host::SyncTimes{}.append_to(metrics);
  }
  return metrics;
}

}  // namespace kv::server
