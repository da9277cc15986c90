// A change of a part of a value, as APPEND and SETRANGE make it. The default changes nothing.
#pragma once

#include <algorithm>
#include <cstddef>

#include "common/core/bytes.h"

namespace kv {

/// A store changes a string of this size where it lies. A shorter one is cheap to copy.
inline constexpr std::size_t edited_bytes_min = 4096;

/// The new value is before(), zeros up to `offset`, `bytes`, and after().
struct Splice {
  std::size_t offset = 0;
  std::size_t replaced = 0;  // of the old bytes; at most as many as the new ones
  ByteView bytes{};

  ByteView before(ByteView old) const { return old.substr(0, offset); }
  ByteView after(ByteView old) const { return old.substr(std::min(offset + replaced, old.size())); }
  std::size_t new_size(ByteView old) const { return offset + bytes.size() + after(old).size(); }

  /// Appends the first `count` bytes of the new value, which has at least so many.
  void append_to(Bytes& out, ByteView old, std::size_t count) const {
    const std::size_t begin = out.size();
    out.reserve(begin + count);
    out += before(old).substr(0, count);
    out.resize(begin + std::min(offset, count));
    out += bytes.substr(0, begin + count - out.size());
    out += after(old).substr(0, begin + count - out.size());
  }
};

}  // namespace kv
