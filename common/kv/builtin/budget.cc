#include "common/kv/builtin/budget.h"

namespace kv::commands {

bool Budget::look() {
  if (!cpu_time_) {
    return work_ > work_max ? refuse(why_too_much_work) : !is_refused();
  }
  const Duration now = cpu_time_();
  const Duration passed = now - looked_at_.value_or(now);
  used_ += passed;
  total_used_ += passed;
  looked_at_ = now;
  work_ = 0;
  return used_ > time_max || total_used_ > total_time_max ? refuse(why_too_long) : !is_refused();
}

bool Budget::read(std::size_t bytes) {
  read_bytes_ += bytes;
  return read_bytes_ > read_bytes_max
             ? refuse("one request reads at most 16 MiB: ask for less at once")
             : !is_refused();
}

bool Budget::hold(std::size_t bytes, std::size_t old_bytes) {
  held_bytes_ = held_bytes_ - old_bytes + bytes;
  return held_bytes_ > held_bytes_max
             ? refuse("one request holds at most 32 MiB of keys and new values: do less at once")
             : !is_refused();
}

bool Budget::answer(std::size_t bytes) {
  return bytes > answer_bytes_max ? refuse("an answer has at most 32 MiB: ask for less at once")
                                  : !is_refused();
}

bool Budget::refuse(const char* why) {
  refusal_ = is_refused() ? refusal_ : why;
  return false;
}

}  // namespace kv::commands
