// Shows another thread that this one still begins commands. So a long row of commands differs from
// a thread that hangs. The code that marks can't read the count, and stays deterministic.
#pragma once

#include <atomic>
#include <cstdint>

namespace kv {

/// Where this thread counts its commands; null: nowhere. Only host::WorkMeter sets it.
inline thread_local std::atomic<std::uint64_t>* progress_count = nullptr;

/// Call it before each command.
inline void mark_progress() {
  if (std::atomic<std::uint64_t>* const count = progress_count) {
    count->store(count->load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
  }
}

}  // namespace kv
