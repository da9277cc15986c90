// The clock for the budgets of requests. It stands still while the thread waits for a processor.
#pragma once

#include <chrono>
#include <ctime>

#include "common/core/check.h"
#include "common/core/time.h"

namespace kv::sockets {

/// The processor time that the calling thread has used. It costs a system call.
inline Duration thread_time() {
  timespec used{};
  check(::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used) == 0);
  return std::chrono::duration_cast<Duration>(std::chrono::seconds{used.tv_sec} +
                                              std::chrono::nanoseconds{used.tv_nsec});
}

}  // namespace kv::sockets
