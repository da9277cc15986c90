// When a front door sends a program again, and how it asks for its turn (common/kv/program.h).
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "common/core/time.h"
#include "common/core/varint.h"
#include "common/kv/program.h"

namespace kv::dialects {

class Attempts {
 public:
  /// From the first failure on. A program that needs a long turn is limited by its Runner instead.
  static constexpr Duration time_max = std::chrono::seconds{5};
  /// A turn expires sooner, unless the store's time stands still because clocks were set back.
  static constexpr Duration turn_time_max = std::chrono::milliseconds{long_turn_ms};
  /// A turn for some keys does not keep them from expiring. After so many failures in such a turn,
  /// a program asks for the whole store, whose time then stands still.
  static constexpr int losses_in_turn_max = 3;
  static constexpr const char* why_given_up =
      "other clients kept changing the same keys: try again";

  const Attempt& next() const { return next_; }
  bool has_failed() const { return first_failure_.has_value(); }

  // These return whether to try again.

  bool after_abort(const ReplyView& reply, Instant now) {
    next_.stays = next_.stays || reply.reason == FailureReason::answer_is_long;
    return age(now) < time_max;
  }

  /// A guard has failed, or it was another program's turn. From now on, only the turns of older
  /// programs stop it. `id` is a random number.
  bool after_conflict(const ProgramReply& reply, std::uint64_t id, Instant now) {
    if (next_.id == 0) {
      next_.since_ms = reply.now_ms;
      next_.id = id | 1;
    }
    return age(now) < time_max || next_.wants_long_turn;
  }

  /// After a conflict of a program with these guards: if the next attempt fails too, it gets its
  /// turn for their keys. Beyond `keys_max` keys, those that have changed come first. An attempt
  /// that `took` long needs a long turn.
  void ask_for_turn(std::span<const Question> guards, const ProgramReply& reply,
                    std::size_t keys_max, Duration took) {
    std::vector<ByteView> changed;
    std::vector<ByteView> others;
    ByteView answers = reply.answers;
    for (const Question& guard : guards) {
      const bool has_changed = !read_string(answers).value_or("").empty();
      if (guard.kind == Question::Kind::list) {
        next_.wants_all_keys = true;
      } else if (const ByteView owner = owner_of(guard.text); may_have_turn(owner)) {
        (has_changed ? changed : others).push_back(owner);
      }
    }
    std::set<Bytes, std::less<>> keys{next_.turn_keys.begin(), next_.turn_keys.end()};
    losses_in_turn_ += answers.empty() ? 0 : 1;
    // It had its turn and nobody broke it. So it reads other keys in each run.
    const bool wanders =
        !answers.empty() && !changed.empty() &&
        std::ranges::none_of(changed, [&](ByteView key) { return keys.contains(key); });
    changed.insert(changed.end(), others.begin(), others.end());
    for (std::size_t i = 0; i < changed.size() && keys.size() < keys_max; ++i) {
      keys.emplace(changed[i]);
    }
    next_.turn_keys.assign(keys.begin(), keys.end());
    next_.wants_all_keys = next_.wants_all_keys || keys.size() >= keys_max || wanders ||
                           losses_in_turn_ >= losses_in_turn_max;
    next_.wants_long_turn = next_.wants_long_turn || 2 * took > std::chrono::milliseconds{turn_ms};
  }

  /// For a program that can't fail otherwise.
  void ignore_stale_turns(Instant now) { next_.ignores_turns = age(now) >= turn_time_max; }

 private:
  static bool may_have_turn(ByteView owner) {
    const KeyParts parts = parts_of(owner);
    return parts.space == KeySpace::item && parts.name.size() <= key_bytes_max;
  }

  Duration age(Instant now) {
    first_failure_ = first_failure_.value_or(now);
    return now - *first_failure_;
  }

  Attempt next_;
  std::optional<Instant> first_failure_;
  int losses_in_turn_ = 0;
};

}  // namespace kv::dialects
