// What Redis's INFO and CONFIG GET tell about the process and its front door, by Redis's names.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "common/core/mutex.h"
#include "common/core/time.h"
#include "phase1_sockets/loop/counters.h"

namespace kv::server {

/// Thread-safe. It never uses the store, which may be locked while it runs.
class RedisInfo {
 public:
  /// Where Redis's clients connect, and the fields of FrontDoorOptions with these meanings.
  struct Options {
    std::string host;
    std::uint16_t port = 0;
    std::size_t connections_max = 0;
    Duration idle_timeout{};
    std::uint64_t memory_max = 0;
    bool has_journal = false;
    bool syncs_journal = false;
    std::function<std::uint64_t()> evicted;
  };

  /// The counters in `loops` must outlive this object.
  RedisInfo(Options options, std::vector<const sockets::LoopCounters*> loops);

  /// Returns the lines for commands::Server::info.
  std::string lines() const;
  /// Restarts the totals at 0.
  void reset();
  std::map<std::string, std::string> settings() const;
  /// Returns the time of the start, in seconds since 1970 (UTC).
  std::uint64_t started_s() const { return started_s_; }
  const std::string& run_id() const { return run_id_; }

 private:
  /// These have the same order as their names in redis_info.cc.
  using Stats = std::array<std::uint64_t, 6>;

  std::uint64_t sum(host::Counter sockets::LoopCounters::* counter) const;
  Stats stats() const;
  std::string stats_section() const;

  const Options options_;
  const std::vector<const sockets::LoopCounters*> loops_;
  const Instant started_;
  const std::uint64_t started_s_;
  const std::string run_id_;
  mutable Mutex mutex_;
  Stats at_reset_ QUINTET_GUARDED_BY(mutex_){};
};

}  // namespace kv::server
