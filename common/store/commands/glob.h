// Patterns as Redis's clients write them: * ? [abc] [^a-z] and a backslash before a byte that means
// itself.
//
// We don't use fnmatch(). Replicas and replays depend on the exact result and on the steps that it
// costs, so neither may vary with the C library or the locale.
#pragma once

#include "common/core/bytes.h"
#include "common/kv/items/budget.h"

namespace kv::commands {

/// Takes at most (bytes of the pattern) x (bytes of the text) steps, whatever the pattern. False if
/// the budget ends first.
bool matches_glob(ByteView pattern, ByteView text, Budget& budget);

/// With a budget of its own, that of a front door.
inline bool matches_glob(ByteView pattern, ByteView text) {
  Budget budget = Budget::of_front_door();
  return matches_glob(pattern, text, budget);
}

}  // namespace kv::commands
