// The work and the memory that one request may take. A request that exceeds them is refused: the
// client gets the reason as an error, and nothing is written.
//
// Work is counted in units and never by a clock, so all replicas refuse the same requests. For the
// same reason the counts of a feature level never change:
//
//   spend(work)               counts at every level. Don't add, remove or change such a call in
//                             code that a store executes.
//   spend_from_level_2(work)  counts the work that level 1 leaves out. At level 1 it does nothing.
//   foresee(work)             from level 2 on, refuses work of a known size before it begins.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "common/kv/failure_reason.h"
#include "common/kv/feature_level.h"

namespace kv::commands {

class Budget {
 public:
  /// Of the values and keys that it has read.
  static constexpr std::size_t read_bytes_max = 16 * 1024 * 1024;
  /// Of the keys that it names, and the values that it wants to write.
  static constexpr std::size_t held_bytes_max = 32 * 1024 * 1024;
  static constexpr std::size_t answer_bytes_max = 32 * 1024 * 1024;
  /// So many are copied for one unit of work.
  static constexpr std::size_t bytes_in_work = 16;
  /// The pages of a larger collection are mostly not in the processor's cache, and cost more.
  static constexpr std::size_t cached_bytes_max = 4 * 1024 * 1024;

  /// Of a request at levels 1 and 2, and of its patterns at any level: about 0.2 s, so a unit is
  /// about 3 ns.
  static constexpr std::size_t work_max = 1 << 26;
  /// Of a request from level 3 on, and of one run of a job at a front door: about 5 s.
  static constexpr std::size_t level_3_work_max = 25 * work_max;
  /// Of such a run outside its commands, which is mostly Lua's own work: about 1 s.
  static constexpr std::size_t front_door_work_max = 6 * work_max;

  /// A server under a limit of memory sets this at its start. See depend_on_memory().
  struct Memory {
    bool (*has_space_for)(std::size_t bytes);
    bool is_replica;

    /// True if the server is near its limit, and `held_bytes` are enough to be worth giving up.
    bool is_short_for(std::uint64_t held_bytes) const {
      constexpr std::uint64_t held_bytes_min = 64 * 1024;
      return held_bytes >= held_bytes_min && has_space_for != nullptr && !has_space_for(0);
    }
  };
  static inline Memory memory{};

  /// For a store that executes an entry of the first level.
  Budget() = default;
  /// For a store that executes an entry of this level.
  explicit Budget(FeatureLevel level) : level_(level), work_max_(total_work_max()) {}
  /// For one run of a job. It counts as the newest level does.
  static Budget of_front_door();

  /// Lets a lack of memory refuse a long request. A write that other replicas execute too must have
  /// the same result everywhere, so it ignores this call.
  void depend_on_memory(bool writes) {
    if (memory.has_space_for != nullptr && !(writes && memory.is_replica)) {
      measure_at_bytes_ = measure_step_bytes;
    }
  }

  /// Calls `run`. Its work does not count against front_door_work_max.
  void run_command(auto run) {
    const std::uint64_t left = work_max_ - std::min(work_, work_max_);
    work_max_ = total_work_max();
    run();
    work_max_ = std::min(work_max_, work_ + left);
  }

  // Each of these returns false if the request is refused, now or earlier.

  /// Call it before the work. A unit is a few nanoseconds, for example one byte of a pattern.
  bool spend(std::size_t work) {
    work_ += work;
    return work_ <= work_max_ ? !is_refused() : refuse_work();
  }
  bool spend_from_level_2(std::size_t work) {
    return counts_all_work() ? spend(work) : !is_refused();
  }
  /// As spend(). A pattern can take long on very little data, so its limit is lower.
  bool spend_on_pattern(std::size_t work) {
    pattern_work_left_ -= static_cast<std::int64_t>(work);
    return spend(work) && (pattern_work_left_ >= 0 || refuse_pattern());
  }
  /// The request will spend at least `count` times `work`. This call itself spends nothing.
  bool foresee(std::uint64_t count, std::size_t work);
  bool read(std::size_t bytes);
  /// Something that had `old_bytes` now has `bytes`.
  bool hold(std::size_t bytes, std::size_t old_bytes = 0);
  /// The answer has grown to `bytes`.
  bool answer(std::size_t bytes);
  /// The request also holds `bytes` that it has not counted. Only a lack of memory refuses this.
  bool fits_memory(std::size_t bytes);
  /// The first reason stays. `why` is a literal.
  bool refuse(const char* why);
  bool refuse(FailureReason reason);

  bool is_refused() const { return refusal_ != nullptr; }
  const char* refusal() const { return refusal_; }
  FailureReason reason() const { return reason_; }
  /// The units spent so far.
  std::uint64_t work() const { return work_; }
  /// The units that parts of the request have spent from budgets of their own.
  std::uint64_t nested_work() const { return nested_work_; }
  void count_nested(const Budget& nested) { nested_work_ += nested.work_; }
  FeatureLevel feature_level() const { return level_; }
  /// Only then may a command choose a cheaper way that spends other units.
  bool counts_all_work() const { return has(level_, Feature::all_work_counted); }

 private:
  static constexpr std::size_t measure_step_bytes = 512 * 1024;

  std::uint64_t total_work_max() const {
    return has(level_, Feature::larger_budget) ? level_3_work_max : work_max;
  }
  bool refuse_work();
  bool refuse_pattern();

  FeatureLevel level_ = first_feature_level;
  FailureReason reason_ = FailureReason::other;  // the code of `refusal_`
  std::uint64_t work_max_ = work_max;
  std::uint64_t work_ = 0;
  std::uint64_t nested_work_ = 0;
  std::int64_t pattern_work_left_ = work_max;
  std::size_t read_bytes_ = 0;
  std::size_t held_bytes_ = 0;
  std::size_t measure_at_bytes_ = SIZE_MAX;
  const char* refusal_ = nullptr;
};

}  // namespace kv::commands
