// A clock that stands still while the thread waits for a processor. Only programs outside Quintet
// use it.
#pragma once

#include <chrono>
#include <ctime>

#include "common/core/check.h"
#include "common/core/time.h"

namespace kv::sockets {

inline Duration time_of(clockid_t clock) {
  timespec time{};
  check(::clock_gettime(clock, &time) == 0);
  return std::chrono::duration_cast<Duration>(std::chrono::seconds{time.tv_sec} +
                                              std::chrono::nanoseconds{time.tv_nsec});
}

/// The processor time that the calling thread has used, to some milliseconds. Reading it is a
/// system call, so that happens only once in a tick of the kernel.
inline Duration thread_time() {
  static thread_local Duration tick{};
  static thread_local Duration used{};
  if (const Duration now = time_of(CLOCK_MONOTONIC_COARSE); now != tick) {
    tick = now;
    used = time_of(CLOCK_THREAD_CPUTIME_ID);
  }
  return used;
}

}  // namespace kv::sockets
