// A fast parser for history lines exactly as append_json() and quintet's load generator write them.
// It is many times as fast as a JSON parser.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/checker/operation.h"
#include "common/core/bytes.h"
#include "common/kv/command.h"

namespace kv::sim {

/// The strings point into the line.
struct PlainLine {
  std::uint64_t client = 0;
  Verb verb = Verb::get;
  std::string_view key;
  std::string_view value;     // empty if there is none
  std::string_view expected;  // the same
  std::int64_t call_ns = 0;
  std::optional<std::int64_t> return_ns;  // nothing: null
  Status result = Status::unknown;
  bool has_value = false;
  bool has_expected = false;
  std::string_view id;  // only from the load generator: the operation's ID; empty: none
  std::optional<std::int64_t>
      wall_ns;  // only in the load generator's first line: turns call times into times of day
};

/// Nothing if the line has any other form, valid or not: escapes, characters beyond printable
/// ASCII, blanks in between, other names or another order. Then the JSON parser decides.
std::optional<PlainLine> read_plain(ByteView line);

/// Converts it to an operation. False, and no change, if it is impossible: a put that is not found,
/// an ok get without a value, a return before the call.
bool take(const PlainLine& line, Operation& operation);

/// Histories have no other operations.
constexpr bool is_about_one_key(Verb verb) {
  return verb < Verb::batch;
}

/// Whether an operation of this kind can end with this status.
bool can_end(Verb verb, Status status);

}  // namespace kv::sim
