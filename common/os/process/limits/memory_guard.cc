#include "common/os/process/limits/memory_guard.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/os/clock.h"

namespace kv::host {

MemoryGuard::MemoryGuard(std::uint64_t memory_max, std::uint64_t resident_bytes_max,
                         std::function<std::uint64_t()> resident)
    : memory_max_(memory_max),
      resident_bytes_max_(resident_bytes_max),
      resident_(std::move(resident)),
      limit_(memory_max) {}

std::uint64_t MemoryGuard::measure(std::uint64_t used_bytes) {
  constexpr std::chrono::milliseconds pause{100};
  const Instant now = run_now();
  const MutexLock lock{mutex_};
  if (used_bytes / step_bytes == measured_step_ && now < measured_at_ + pause) {
    return limit_;
  }
  measured_step_ = used_bytes / step_bytes;
  measured_at_ = now;
  // A store below half of its limit is not the cause, and refusing its writes would not help.
  // The peak stays, because the pages that deletes have freed are resident for a while.
  if (used_bytes < memory_max_ / 2) {
    limit_ = memory_max_;
  } else if (const std::uint64_t bytes = resident_(); bytes < resident_bytes_max_) {
    peak_bytes_ = 0;
    limit_ = memory_max_;
  } else if (bytes > peak_bytes_ + step_bytes) {
    peak_bytes_ = bytes;
    limit_ = std::min(limit_.load(), used_bytes);
  }
  return limit_;
}

}  // namespace kv::host
