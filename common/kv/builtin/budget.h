// The time and the memory that one request may take. A request that exceeds them is refused: the
// client gets the reason as an error, and nothing is written.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "common/core/time.h"

namespace kv::commands {

class Budget {
 public:
  /// The processor time of one run. The thread's other clients wait meanwhile.
  static constexpr Duration time_max = std::chrono::seconds{1};
  /// The same for all runs. In a cluster, a script runs again for each key that it reads.
  static constexpr Duration total_time_max = std::chrono::seconds{10};
  /// Of the values and keys that it has read.
  static constexpr std::size_t read_bytes_max = 16 * 1024 * 1024;
  /// Of the keys that it names, and the values that it wants to write.
  static constexpr std::size_t held_bytes_max = 32 * 1024 * 1024;
  static constexpr std::size_t answer_bytes_max = 32 * 1024 * 1024;
  /// So many are copied for one unit of work.
  static constexpr std::size_t bytes_in_work = 16;
  /// spend() reads the clock after this much work, which takes some milliseconds at most.
  static constexpr std::size_t work_between_looks = 1 << 20;

  /// Of a request that a store executes: about 0.2 s.
  static constexpr std::size_t work_max = 1 << 26;

  static constexpr const char* why_too_much_work =
      "the request takes too long: ask for less at once, and use SCAN instead of KEYS";
  static constexpr const char* why_too_long =
      "the request takes too long: it has 1 s at a time and 10 s in all, and a script 20 million "
      "steps";

  /// For a store. It counts work instead of time, so that all replicas refuse the same requests.
  Budget() = default;
  /// For a front door. `cpu_time` is what the calling thread has used so far.
  explicit Budget(std::function<Duration()> cpu_time) : cpu_time_(std::move(cpu_time)) {}

  // Each of these returns false if the request is refused, now or earlier.

  /// Call it in every loop that is not linear in the request. A unit of `work` is a few
  /// nanoseconds, for example one byte of a pattern.
  bool spend(std::size_t work) {
    work_ += work;
    return work_ < work_between_looks ? !is_refused() : look();
  }
  bool read(std::size_t bytes);
  /// Something that had `old_bytes` now has `bytes`.
  bool hold(std::size_t bytes, std::size_t old_bytes = 0);
  /// The answer has grown to `bytes`.
  bool answer(std::size_t bytes);
  /// The first reason stays. `why` is a literal.
  bool refuse(const char* why);

  bool is_refused() const { return refusal_ != nullptr; }
  const char* refusal() const { return refusal_; }

  /// The thread has served other requests since the last call.
  void resume() {
    looked_at_.reset();
    used_ = {};
  }
  /// The request has dropped all that it read and held.
  void free_bytes() { read_bytes_ = held_bytes_ = 0; }

 private:
  bool look();

  std::function<Duration()> cpu_time_;
  std::uint64_t work_ = 0;  // since the last look
  std::optional<Duration> looked_at_;
  Duration used_{};  // since resume()
  Duration total_used_{};
  std::size_t read_bytes_ = 0;
  std::size_t held_bytes_ = 0;
  const char* refusal_ = nullptr;
};

}  // namespace kv::commands
