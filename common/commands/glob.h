// For programs that include this path. The patterns are in common/kv/builtin/glob.h.
#pragma once

#include "common/kv/builtin/glob.h"

namespace kv::commands {

/// Without a limit.
inline bool matches_glob(ByteView pattern, ByteView text) {
  Budget endless{[] { return Duration{}; }};
  return matches_glob(pattern, text, endless);
}

}  // namespace kv::commands
