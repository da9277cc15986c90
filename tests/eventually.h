// Waiting for a condition that no event announces, such as a counter of another thread.
#pragma once

#include <chrono>
#include <thread>

namespace kv {

/// Looks at `holds` until it is true, and leaves the processor to others between two looks. False
/// if a minute passes first: only a test that fails waits as long.
[[nodiscard]] bool eventually(const auto& holds) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes{1};
  while (!holds()) {
    if (std::chrono::steady_clock::now() > deadline) {
      return false;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds{1});
  }
  return true;
}

}  // namespace kv
