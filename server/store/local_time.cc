#include "server/store/local_time.h"

#include <algorithm>

#include "common/core/mutex.h"
#include "common/os/clock.h"

namespace kv {
namespace {

/// The process may be paused between two readings, which must not look as if the clock was set
/// back. So each use of the monotonic clock takes the reading that gives the earlier time.
StoreTime read_clocks() {
  static Mutex mutex;
  static Duration offset = Duration::min();  // of the store's time from slowed()
  const MutexLock lock{mutex};
  const Instant before = host::run_now();
  const Duration utc = host::wall_now().time_since_epoch();
  offset = std::max(offset, utc - slowed(host::run_now()));
  const Duration now = std::max(utc, offset + slowed(before));
  return {now, now - utc};
}

}  // namespace

/// Each thread takes the lock once a millisecond at most.
StoreTime local_time() {
  thread_local std::uint64_t read_at_ms = 0;
  thread_local std::uint64_t now_ms = 0;
  thread_local std::uint64_t ahead_ms = 0;
  if (const std::uint64_t utc_ms = host::wall_ms(); utc_ms != read_at_ms) [[unlikely]] {
    const StoreTime time = read_clocks();
    read_at_ms = utc_ms;
    now_ms = time.now_ms();
    ahead_ms = time.ahead_ms();
  }
  return {now_ms, ahead_ms};
}

}  // namespace kv
