// Measures a replica's data directory and its file system once a second. It has a thread of its
// own, because a busy disk can delay even a listing for seconds.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "common/os/metric.h"
#include "replica_server/health/ticker.h"

namespace kv::rpc {

class DiskUsage {
 public:
  /// Measures at once. A metric that can't be measured keeps its last value.
  void start(const std::string& directory);
  /// `disk_bytes` and `disk_free_bytes`. From any thread.
  void append_to(std::vector<host::Metric>& metrics) const;

 private:
  void measure(const std::string& directory);

  std::atomic<std::uint64_t> bytes_{0};
  std::atomic<std::uint64_t> free_bytes_{0};
  Ticker ticker_;
};

}  // namespace kv::rpc
