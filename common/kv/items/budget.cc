#include "common/kv/items/budget.h"

namespace kv::commands {
namespace {

constexpr const char* why_too_much_at_level_1 =
    "the request takes too long: ask for less at once, and use SCAN instead of KEYS";
constexpr const char* why_too_much_at_level_2 =
    "the request takes too long: it may do about 0.2 s of work. Ask for less at once, or use SCAN, "
    "HSCAN, SSCAN or ZSCAN";
constexpr const char* why_too_much_at_level_3 =
    "the request takes too long: it may do about 5 s of work. Ask for less at once, or use SCAN, "
    "HSCAN, SSCAN or ZSCAN";
constexpr const char* why_too_much_at_a_front_door =
    "the request takes too long: a script may do about 1 s of work besides its commands. "
    "Do less at once, or use SCAN, HSCAN, SSCAN or ZSCAN";

}  // namespace

Budget Budget::of_front_door() {
  Budget budget{newest_feature_level};
  budget.work_max_ = front_door_work_max;
  budget.pattern_work_left_ = front_door_work_max;
  budget.depend_on_memory(/*writes=*/false);  // the replicas get only its commit
  return budget;
}

bool Budget::fits_memory(std::size_t bytes) {
  if (const std::size_t all = read_bytes_ + held_bytes_ + bytes; all >= measure_at_bytes_)
      [[unlikely]] {
    measure_at_bytes_ = all + measure_step_bytes;
    if (!memory.has_space_for(all)) {
      reason_ = is_refused() ? reason_ : FailureReason::store_is_full;  // clients treat it alike
      return refuse("the server lacks the memory for so long a request: ask for less at once");
    }
  }
  return !is_refused();
}

bool Budget::refuse_work() {
  if (work_max_ < total_work_max()) {
    return refuse(why_too_much_at_a_front_door);
  }
  if (has(level_, Feature::larger_budget)) {
    return refuse(why_too_much_at_level_3);
  }
  return refuse(counts_all_work() ? why_too_much_at_level_2 : why_too_much_at_level_1);
}

bool Budget::refuse_pattern() {
  return refuse("the request takes too long: use a simpler pattern, or SCAN with a lower COUNT");
}

bool Budget::foresee(std::uint64_t count, std::size_t work) {
  if (is_refused()) {
    return false;
  }
  return !counts_all_work() || work == 0 || count <= (work_max_ - work_) / work || refuse_work();
}

bool Budget::read(std::size_t bytes) {
  read_bytes_ += bytes;
  return read_bytes_ > read_bytes_max
             ? refuse("one request reads at most 16 MiB: ask for less at once")
             : fits_memory(0);
}

bool Budget::hold(std::size_t bytes, std::size_t old_bytes) {
  held_bytes_ = held_bytes_ - old_bytes + bytes;
  return held_bytes_ > held_bytes_max
             ? refuse("one request holds at most 32 MiB of keys and new values: do less at once")
             : fits_memory(0);
}

bool Budget::answer(std::size_t bytes) {
  return bytes > answer_bytes_max ? refuse("an answer has at most 32 MiB: ask for less at once")
                                  : fits_memory(bytes);
}

bool Budget::refuse(const char* why) {
  refusal_ = is_refused() ? refusal_ : why;
  return false;
}

bool Budget::refuse(FailureReason reason) {
  reason_ = is_refused() ? reason_ : reason;
  return refuse(words_of(reason));
}

}  // namespace kv::commands
