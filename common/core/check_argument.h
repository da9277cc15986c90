// For a mistake of the program that calls the library, where the function has no Result. Unlike
// check(), it names the cause, and the program can go on.
#pragma once

#include <stdexcept>

#include "common/core/check.h"

namespace kv {

/// Throws std::invalid_argument with the text of `rule`.
inline void check_argument(bool holds, [[maybe_unused]] const char* rule) {
#ifdef __cpp_exceptions
  if (!holds) [[unlikely]] {
    throw std::invalid_argument{rule};
  }
#else
  check(holds);  // the playground has no exceptions
#endif
}

}  // namespace kv
