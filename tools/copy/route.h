// What all steps of a copy share: the two sides, the user's choices, and what can become of a key.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "tools/copy/key_reader.h"
#include "tools/copy/side.h"

namespace kv::copy {

/// About so much goes into one MULTI. With one more value it stays below Quintet's limit.
inline constexpr std::size_t transaction_bytes_enough = 1024 * 1024;
/// What a field counts there besides its name and value.
inline constexpr std::size_t field_overhead_bytes = 64;

struct Route {
  Side& source;
  Side& target;
  bool replaces = false;            // --replace
  bool writes_in_parts = false;     // --in-parts
  std::int64_t clock_shift_ms = 0;  // how far the target's clock is ahead; 0 if they about agree

  /// When a key of the source must expire, by the target's clock.
  std::optional<std::int64_t> expiry_at_target(const KeyState& key) const {
    if (!key.expires_ms) {
      return std::nullopt;
    }
    const std::int64_t latest_ms = INT64_MAX - std::max<std::int64_t>(clock_shift_ms, 0);
    return std::max<std::int64_t>(std::min(*key.expires_ms, latest_ms) + clock_shift_ms, 1);
  }

  bool has_same_expiry(const KeyState& at_source, const KeyState& at_target) const {
    return is_same_expiry(expiry_at_target(at_source), at_target.expires_ms,
                          expiry_tolerance_ms + source.clock_error_ms() + target.clock_error_ms());
  }
};

struct Outcome {
  enum class Kind : std::uint8_t {
    copied,
    replaced,
    equal,  // the target had it already
    gone,   // it expired or was deleted at the source
    left,   // not copied, because of `why`
    again,  // a side changed it meanwhile
  };

  Kind kind = Kind::again;
  std::string why = {};

  static Outcome differs() {
    return {Kind::left, "the target has it with another value or expiry; --replace overwrites it"};
  }
};

}  // namespace kv::copy
