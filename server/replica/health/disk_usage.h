// Measures a replica's data directory and its file system once a second. The measuring has its own
// thread, because on a busy disk even listing a directory can take seconds.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "common/os/metric.h"
#include "server/replica/health/ticker.h"

namespace kv::server {

class DiskUsage {
 public:
  /// Measures once before it returns, and then once a second. A metric that can't be measured keeps
  /// its last value. Unless `bytes_max` is 0, the directory's files and the free space together
  /// count as at most that size.
  void start(const std::string& directory, std::uint64_t bytes_max);
  /// Appends `disk_bytes` and `disk_free_bytes`. Any thread may call this.
  void append_to(std::vector<host::Metric>& metrics) const;

 private:
  void measure(const std::string& directory, std::uint64_t bytes_max);

  std::atomic<std::uint64_t> bytes_{0};
  std::atomic<std::uint64_t> free_bytes_{0};
  Ticker ticker_;
};

}  // namespace kv::server
