// Makes a store full while its process has no spare memory (common/os/process/limits).
//
// --memory-max counts keys and values. What else a server needs depends on its load: the allocator
// rounds values up and leaves gaps, and IDs, logs and snapshots take memory. No formula foresees
// that, so the guard measures it. It also logs when a shortage begins and ends.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>

#include "common/core/mutex.h"
#include "common/core/time.h"
#include "common/os/log.h"
#include "common/os/process/limits/memory_limit.h"

namespace kv::host {

/// Thread-safe.
class MemoryGuard {
 public:
  enum class Of : std::uint8_t { store, cache, replica };

  /// It measures after so much change of the store's size, or after this time.
  static constexpr std::uint64_t step_bytes = 512 * 1024;
  static constexpr Duration pause = std::chrono::milliseconds{2};
  /// A full store often finds a little space. So a shortage ends only after this time without one.
  static constexpr Duration shortage_ends_after = std::chrono::seconds{3};

  /// Returns null unless is_memory_guarded(). Otherwise it also tells the process's tables and
  /// requests to spare memory. Call it before the store is used.
  static std::unique_ptr<MemoryGuard> for_process(Of kind, std::uint64_t memory_max, Log& log);

  MemoryGuard(std::uint64_t memory_max, std::function<bool()> is_short, Log& log);

  /// Returns the limit for a store that has this size now. While memory is short that is 1, so not
  /// even the space of an expired item is taken again. Call it often: it is nearly free while the
  /// size stays the same.
  std::uint64_t limit_at(std::uint64_t used_bytes) {
    const bool is_calm = used_bytes == measured_bytes_ && !is_in_shortage_ && !was_memory_short();
    return is_calm ? memory_max_ : measure_if_due(used_bytes);
  }
  /// The same for a replica, whose log can grow while its store does not. It reads the clock.
  std::uint64_t measure_if_due(std::uint64_t used_bytes);

 private:
  const std::uint64_t memory_max_;
  const std::function<bool()> is_short_;
  Log& log_;
  std::atomic<std::uint64_t> limit_;
  std::atomic<std::uint64_t> measured_bytes_{UINT64_MAX};
  std::atomic<Instant> due_{};
  std::atomic<bool> is_in_shortage_{false};  // as the log has it
  Mutex mutex_;
  Instant short_at_ QUINTET_GUARDED_BY(mutex_){};
};

}  // namespace kv::host
