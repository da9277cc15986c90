// Chooses the few writes from peers that a replica still stores while its disk space is short.
#pragma once

#include <cstdint>
#include <utility>

#include "common/core/time.h"

namespace kv::host {

/// A replica must not drop all writes: a new leader may need to store a new entry here before it
/// can commit anything. So single writes pass, at growing intervals.
class WriteTrickle {
 public:
  explicit WriteTrickle(Duration first_interval) : first_interval_(first_interval) {}

  /// Returns whether a write passes. `bytes` is the size of the stored but unapplied entries.
  bool passes(Instant now, std::uint64_t bytes, bool has_journal_space) {
    // A new leader resends entries that this replica already holds. Such entries don't make the
    // next snapshot larger, so writes pass as long as `bytes` does not grow.
    const bool begins = interval_ == Duration{};
    if (!begins && has_journal_space && bytes <= bytes_at_last_pass_) {
      return true;
    }
    // Only a write that passes takes space, so only such a write doubles the interval.
    const bool is_due = !begins && now >= next_at_;
    if (is_due || begins) {
      const bool has_shrunk = bytes < std::exchange(bytes_at_last_pass_, bytes);
      interval_ = begins || has_shrunk ? first_interval_ : 2 * interval_;
      next_at_ = now + interval_;
    }
    return is_due;
  }
  /// Call it when space is no longer short.
  void end() { interval_ = {}; }

 private:
  const Duration first_interval_;
  Duration interval_{};  // 0 while space is not short
  std::uint64_t bytes_at_last_pass_ = 0;
  Instant next_at_{};
};

}  // namespace kv::host
