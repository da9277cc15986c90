// Bounds the work that clients' commands take in one turn, so that messages and writes get their
// share. A command is never interrupted: the budget only decides whether the next one begins.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "common/core/time.h"

namespace kv {

/// In units of commands::Budget: about 6 ms.
inline constexpr std::uint64_t turn_work_default = 1 << 21;
/// A turn's answers stay in memory until it ends. So a turn also ends after this many bytes.
inline constexpr std::size_t turn_answer_bytes_max = std::size_t{4} * 1024 * 1024;

/// It is told the time. Use it from one thread.
class TurnBudget {
 public:
  explicit TurnBudget(std::uint64_t work_max) : work_max_(work_max) {}

  bool has_left() const { return refills_at_ == never; }
  void spend(Instant now, std::uint64_t work, std::size_t answer_bytes = 0) {
    if (now - began_ >= long_turn) {
      began_ = now;
      spent_ = answer_bytes_ = 0;
    }
    spent_ += work;
    answer_bytes_ += answer_bytes;
    if (spent_ >= work_max_ || answer_bytes_ >= turn_answer_bytes_max) {
      refills_at_ = now + Duration{1};  // all calls of a turn have the same time
    }
  }
  /// Returns when tick() is due.
  Instant wake_at() const { return refills_at_; }
  /// Refills the budget in a later turn. A write needs several turns, so waiting commands first
  /// rest for an eighth of a long turn's time.
  void tick(Instant now, bool commands_wait) {
    if (now < refills_at_) {
      return;
    }
    const Duration took = now - refills_at_;
    const bool rests = commands_wait && spent_ > 0 && took >= long_turn;
    refills_at_ = rests ? now + std::min(took / 8, rest_max) : never;
    spent_ = answer_bytes_ = 0;
  }

 private:
  static constexpr Duration long_turn = std::chrono::milliseconds{20};
  static constexpr Duration rest_max = std::chrono::milliseconds{100};

  std::uint64_t work_max_;
  std::uint64_t spent_ = 0;         // since began_
  std::uint64_t answer_bytes_ = 0;  // since began_
  Instant began_{};
  Instant refills_at_ = never;
};

}  // namespace kv
