// Bytes as they go onto a wire or a disk. std::string holds them: short ones need no allocation.
#pragma once

#include <string>
#include <string_view>

namespace kv {

using Bytes = std::string;
using ByteView = std::string_view;

/// Frees the memory too. `clear()` keeps it, and so does assigning an empty string.
inline void free_bytes(Bytes& bytes) {
  Bytes{}.swap(bytes);
}

}  // namespace kv
