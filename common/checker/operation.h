// One operation of a history: what a client asked, when, and with which result.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/core/time.h"
#include "common/kv/command.h"

namespace kv::checker {

/// Finer than Instant, to which it converts: two operations of a real run may begin and end within
/// one microsecond.
using HistoryTime = std::chrono::time_point<RunClock, std::chrono::nanoseconds>;
inline constexpr HistoryTime never_returned = HistoryTime::max();

struct Operation {
  std::uint64_t client = 0;
  Verb verb = Verb::get;  // get, put, erase or compare_and_set
  std::string key;
  std::string value;     // put, compare_and_set: the new value; get: the value found
  std::string expected;  // compare_and_set: the old value
  HistoryTime call{};
  HistoryTime returned = never_returned;
  Status result = Status::unknown;  // then `returned` has no meaning

  // Only in histories of other systems:
  bool appends = false;    // put: `value` goes after the old value, if there is one
  bool or_absent = false;  // an ok get, or a conflict: an absent key gives this result too

  bool operator==(const Operation&) const = default;
};

/// Histories have no other operations, because the checker needs a model of each verb.
constexpr bool is_about_one_key(Verb verb) {
  return verb < Verb::batch;
}

/// Whether it may take effect at any later time, or never.
inline bool is_unknown(const Operation& operation) {
  return operation.result == Status::unknown || operation.returned == never_returned;
}

/// As `op` in a history.
inline std::string_view op_name(const Operation& operation) {
  return operation.appends ? "append" : name_of(operation.verb);
}

/// Whether it leaves the same value whatever it finds.
inline bool overwrites(const Operation& operation) {
  return operation.verb == Verb::put && !operation.appends;
}

}  // namespace kv::checker
