// When a front door sends a program again, and how it reserves its keys (common/kv/program.h).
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
  /// From the first failure on. With a long reservation, the Runner limits the program instead.
  static constexpr Duration time_max = std::chrono::seconds{5};
  /// A reservation ends sooner, unless the store's time stands still because clocks were set back.
  static constexpr Duration reservation_time_max = std::chrono::milliseconds{long_reservation_ms};
  /// Reserved keys can still expire. After so many failures despite a reservation of some keys,
  /// a program asks for the whole store, whose time then stands still.
  static constexpr int reserved_losses_max = 3;
  static constexpr const char* why_given_up =
      "other clients kept changing the same keys: try again";

  const Attempt& next() const { return next_; }
  bool has_failed() const { return first_failure_.has_value(); }

  // These return whether to try again.

  bool after_abort(const ReplyView& reply, Instant now) {
    next_.stays = next_.stays || reply.reason == FailureReason::answer_is_long;
    return age(now) < time_max;
  }

  /// A guard has failed, or another program had reserved a key. From now on, only the reservations
  /// of older programs stop it. `id` is a random number.
  bool after_conflict(const ProgramReply& reply, std::uint64_t id, Instant now) {
    if (next_.id == 0) {
      next_.since_ms = reply.now_ms;
      next_.id = id | 1;
    }
    return age(now) < time_max || next_.wants_long_reservation;
  }

  /// After a conflict of a program with these guards: if the next attempt fails too, it reserves
  /// their keys. Beyond `keys_max` keys, those that have changed come first. An attempt that `took`
  /// long needs a long reservation.
  void ask_for_reservation(std::span<const Question> guards, const ProgramReply& reply,
                           std::size_t keys_max, Duration took) {
    std::vector<ByteView> changed;
    std::vector<ByteView> others;
    ByteView answers = reply.answers;
    for (const Question& guard : guards) {
      const bool has_changed = !read_string(answers).value_or("").empty();
      if (guard.kind == Question::Kind::list) {
        next_.wants_all_keys = true;
      } else if (const ByteView owner = owner_of(guard.text); can_be_reserved(owner)) {
        (has_changed ? changed : others).push_back(owner);
      }
    }
    std::set<Bytes, std::less<>> keys{next_.keys_to_reserve.begin(), next_.keys_to_reserve.end()};
    reserved_losses_ += answers.empty() ? 0 : 1;
    // It had its reservation and nobody broke it. So it reads other keys in each run.
    const bool wanders =
        !answers.empty() && !changed.empty() &&
        std::ranges::none_of(changed, [&](ByteView key) { return keys.contains(key); });
    changed.append_range(others);
    for (std::size_t i = 0; i < changed.size() && keys.size() < keys_max; ++i) {
      keys.emplace(changed[i]);
    }
    next_.keys_to_reserve.assign(keys.begin(), keys.end());
    next_.wants_all_keys = next_.wants_all_keys || keys.size() >= keys_max || wanders ||
                           reserved_losses_ >= reserved_losses_max;
    next_.wants_long_reservation =
        next_.wants_long_reservation || 2 * took > std::chrono::milliseconds{reservation_ms};
  }

  /// For a program that can't fail otherwise.
  void ignore_stale_reservations(Instant now) {
    next_.ignores_reservations = age(now) >= reservation_time_max;
  }

 private:
  static bool can_be_reserved(ByteView owner) {
    const KeyParts parts = parts_of(owner);
    return parts.space == KeySpace::item && parts.name.size() <= key_bytes_max;
  }

  Duration age(Instant now) {
    first_failure_ = first_failure_.value_or(now);
    return now - *first_failure_;
  }

  Attempt next_;
  std::optional<Instant> first_failure_;
  int reserved_losses_ = 0;
};

}  // namespace kv::dialects
