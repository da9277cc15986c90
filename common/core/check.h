// check() stops the process if our own code broke a rule. It is on in every build. What peers,
// clients, disks or time can cause is reported as a Status instead.
#pragma once

#if __cplusplus < 202302L
#error "Quintet's headers need C++23: compile with -std=c++23"
#endif

#include <cstdio>
#include <cstdlib>
#include <source_location>

namespace kv {

inline void check(bool truth, std::source_location at = std::source_location::current()) {
  if (truth) [[likely]] {
    return;
  }
  std::fprintf(stderr, "check failed: %s:%u in %s\n", at.file_name(), at.line(),
               at.function_name());
  std::abort();
}

}  // namespace kv
