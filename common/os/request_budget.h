// Decides which requests get their lines in a server's log. It is told the time.
//
// Each request is logged for a burst, and then as long as their rate is low. Above that rate the
// log has a gap, until the load has been lower for a second or more:
//
//   event=skips_lines of=info                            requests are missing from here on …
//   event=skipped_lines of=info count=4711 quiet_us=250  … until 250 us before this line
//
// Notable requests have small budgets of their own, so they appear in a gap too.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "common/core/mutex.h"
#include "common/core/time.h"

namespace kv::host {

/// Thread-safe. A process has one, because the readers of logs know one gap at a time. In a gap,
/// threads share only memory that they read.
class RequestBudget {
 public:
  static constexpr std::int64_t burst = 10'000;
  static constexpr Duration request_interval = std::chrono::milliseconds{1};
  /// These two hold for each kind of notable request, so a flood of one kind hides no other.
  static constexpr std::int64_t notable_burst = 1000;
  static constexpr Duration notable_interval = std::chrono::milliseconds{100};
  static constexpr Duration slow_min = std::chrono::milliseconds{100};
  static constexpr Duration review_interval = std::chrono::milliseconds{100};

  /// The fields of a line that the caller must log.
  using Notice = std::optional<std::string>;

  explicit RequestBudget(bool has_limit) : has_limit_{has_limit} {}

  bool is_in_gap() const { return gap_end_.load() == never; }
  /// Call it outside a gap, before logs(). If it begins a gap, the caller must call review() at
  /// least each `review_interval`, until the gap has ended.
  Notice on_arrival(Instant now);
  /// Whether requests that arrived at this time are logged. Their answers get the same result.
  bool logs(Instant arrived) const {
    return arrived >= gap_end_.load() || arrived < gap_begin_.load();
  }

  /// Counts a request that is logged.
  void spend();
  /// Counts requests that are not.
  void skip(std::uint64_t requests) { my_counts().requests += requests; }

  /// Whether a request that was skipped gets its two lines after all.
  bool admits_answer(bool has_failed, Duration took, Instant now) {
    return (took >= slow_min && admits(Notable::slow, now)) ||
           (has_failed && admits(Notable::failed, now));
  }
  /// Whether a malformed request that was skipped gets its line.
  bool admits_malformed(Instant now);

  /// Ends the gap if the load has fallen, or if the server stops.
  Notice review(Instant now, bool is_stopping = false);

 private:
  enum class Notable : std::uint8_t { slow, failed, malformed };
  /// What some threads have skipped since the last review.
  struct alignas(64) Counts {
    std::atomic<std::uint64_t> requests{0};
    std::atomic<std::uint64_t> spared_lines{0};  // of two for each request, these are not missing
  };

  Counts& my_counts();
  bool admits(Notable kind, Instant now);

  const bool has_limit_;
  std::atomic<Instant> gap_begin_{Instant::min()};  // of the latest gap
  std::atomic<Instant> gap_end_{Instant::min()};

  // Each request adds its interval to a debt, and time pays that off. `paid_at` says when.
  std::array<std::atomic<Instant>, 3> notable_paid_at_{};
  Mutex mutex_;
  Instant paid_at_ QUINTET_GUARDED_BY(mutex_){};
  Instant last_request_ QUINTET_GUARDED_BY(mutex_){};  // in a gap, the review after it
  std::int64_t missing_lines_ QUINTET_GUARDED_BY(mutex_) = 0;
  std::array<Counts, 32> counts_;
};

}  // namespace kv::host
