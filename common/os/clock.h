// The machine's clocks. Hosts ask for the time only here.
#pragma once

#include <sys/time.h>
#include <time.h>

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "common/core/time.h"

namespace kv::host {

/// Continues while the machine sleeps, so leases and timeouts end on time.
inline Instant run_now() {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  return Instant{std::chrono::duration_cast<Duration>(std::chrono::seconds{now.tv_sec} +
                                                      std::chrono::nanoseconds{now.tv_nsec})};
}

/// `due` as a time of the steady clock, which threads and sockets use to wait. The steady clock
/// stops while the machine sleeps. So after waking up, check run_now().
inline std::chrono::steady_clock::time_point steady_time_of(Instant due) {
  constexpr Duration longest = std::chrono::hours{24 * 365};  // `never` has no steady time
  const Duration left = std::min(due - run_now(), longest);
  return std::chrono::steady_clock::now() + left;  // read the clock last: never too early
}

/// For calls of the system and of libevent that wait.
inline timespec timespec_of(Duration duration) {
  return {.tv_sec = duration.count() / 1'000'000, .tv_nsec = duration.count() % 1'000'000 * 1000};
}

inline timeval timeval_of(Duration duration) {
  return {.tv_sec = duration.count() / 1'000'000, .tv_usec = duration.count() % 1'000'000};
}

inline WallTime wall_now() {
  return WallTime{std::chrono::duration_cast<WallClock::duration>(
      std::chrono::system_clock::now().time_since_epoch())};
}

/// UTC in milliseconds since 1970, by which items expire.
inline std::uint64_t wall_ms() {
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(wall_now().time_since_epoch()).count());
}

}  // namespace kv::host
