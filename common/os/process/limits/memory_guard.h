// Lowers a store's default --memory-max while the process is about to run out of memory.
//
// The limit counts keys and values. What else a server needs depends on its load: the allocator
// rounds values up, and IDs, logs and snapshots take memory. A fixed limit that allowed for all of
// that at once would waste half of the memory for everybody else.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>

#include "common/core/mutex.h"
#include "common/core/time.h"

namespace kv::host {

/// Thread-safe.
class MemoryGuard {
 public:
  /// Memory is short while `resident()` is `resident_bytes_max` or more.
  MemoryGuard(std::uint64_t memory_max, std::uint64_t resident_bytes_max,
              std::function<std::uint64_t()> resident);

  /// Returns the limit for a store that has this size now. While memory is short, that is the size
  /// at which the process last grew, so deletes make space for writes. It is at least half of
  /// `memory_max`. Call it often: it measures only after a change of size, or while memory is
  /// short.
  std::uint64_t limit_at(std::uint64_t used_bytes) {
    const std::uint64_t limit = limit_;
    const bool is_alike = used_bytes / step_bytes == measured_step_;
    return is_alike && limit == memory_max_ ? limit : measure(used_bytes);
  }

 private:
  static constexpr std::uint64_t step_bytes = 512 * 1024;

  std::uint64_t measure(std::uint64_t used_bytes);

  const std::uint64_t memory_max_;
  const std::uint64_t resident_bytes_max_;
  const std::function<std::uint64_t()> resident_;
  std::atomic<std::uint64_t> limit_;
  std::atomic<std::uint64_t> measured_step_{0};
  Mutex mutex_;
  Instant measured_at_ QUINTET_GUARDED_BY(mutex_){};
  std::uint64_t peak_bytes_ QUINTET_GUARDED_BY(mutex_) = 0;  // during this shortage
};

}  // namespace kv::host
