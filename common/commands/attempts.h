// When a front door sends a program again, and how it asks for its turn (common/kv/program.h).
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/core/time.h"
#include "common/kv/execute.h"
#include "common/kv/program.h"

namespace kv::commands {

class Attempts {
 public:
  /// From the first failure on.
  static constexpr Duration time_max = std::chrono::seconds{5};
  /// A turn expires sooner, unless the store's time stands still because clocks were set back.
  static constexpr Duration turn_time_max = std::chrono::seconds{2};
  static constexpr const char* why_given_up = "others change the same keys all the time";

  const Attempt& next() const { return next_; }
  bool has_failed() const { return first_failure_.has_value(); }

  // These return whether to try again.

  bool after_abort(const ReplyView& reply, Instant now) {
    next_.stays = next_.stays || reply.why == why_answer_is_long;
    return age(now) < time_max;
  }

  /// A guard of `command` has failed, or it was another program's turn. One that fails twice asks
  /// for its turn. `id` is a random number.
  bool after_conflict(const Command& command, const ProgramReply& reply, std::uint64_t id,
                      Instant now) {
    if (next_.id == 0) {
      next_.since_ms = reply.now_ms;
      next_.id = id | 1;
    } else if (next_.turn_keys.empty()) {
      next_.turn_keys = owners_of(command);
      std::erase_if(next_.turn_keys, [](const std::string& key) {
        return key.empty() || parts_of(key).space != KeySpace::item ||
               parts_of(key).name.size() > key_bytes_max;
      });
      next_.turn_keys.resize(std::min(next_.turn_keys.size(), turn_keys_max));
    }
    return age(now) < time_max;
  }

  /// For a program that can't fail otherwise.
  void ignore_stale_turns(Instant now) { next_.ignores_turns = age(now) >= turn_time_max; }

 private:
  Duration age(Instant now) {
    first_failure_ = first_failure_.value_or(now);
    return now - *first_failure_;
  }

  Attempt next_;
  std::optional<Instant> first_failure_;
};

}  // namespace kv::commands
