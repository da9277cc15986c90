// Reads the pages of hashes and sorted sets. A command passes dozens of short strings in each page,
// so these steps call no function.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/core/bytes.h"
#include "common/core/sixteen.h"
#include "common/core/varint.h"

namespace kv {

/// As read_string(). False if `rest` begins with none.
[[gnu::always_inline]] inline bool take_string(ByteView& rest, ByteView& string) {
  const std::size_t length = rest.empty() ? 0 : static_cast<std::uint8_t>(rest.front());
  if (length < 0x80 && length < rest.size()) [[likely]] {
    string = {rest.data() + 1, length};
    rest.remove_prefix(1 + length);
    return true;
  }
  ByteView copy = rest;  // so `rest` can stay in registers
  const std::optional<ByteView> found = read_string(copy);
  rest = copy;
  string = found.value_or(ByteView{});
  return found.has_value();
}

/// Each string says where the next begins. Without this, a reader would wait for one cache line
/// after another.
[[gnu::always_inline]] inline void prefetch_page(ByteView page) {
  constexpr std::size_t line_bytes = 64;
  constexpr std::size_t usual_bytes_max = 2048;
  for (std::size_t at = line_bytes; at < std::min(page.size(), usual_bytes_max); at += line_bytes) {
    __builtin_prefetch(page.data() + at);
  }
}

/// As ByteView::compare().
[[gnu::always_inline]] inline int compare_bytes(ByteView one, ByteView other) {
  const std::size_t common = std::min(one.size(), other.size());
  if (common < sizeof(Sixteen)) {
    return one.compare(other);
  }
  const std::size_t last = common - sizeof(Sixteen);
  for (std::size_t at = 0;; at = std::min(at + sizeof(Sixteen), last)) {
    const unsigned equal =
        bits_of(sixteen_at<Sixteen>(one.data() + at) == sixteen_at<Sixteen>(other.data() + at));
    if (equal != 0xffff) {
      at += static_cast<std::size_t>(std::countr_one(equal));
      return static_cast<std::uint8_t>(one[at]) - static_cast<std::uint8_t>(other[at]);
    }
    if (at == last) {
      return int{one.size() > other.size()} - int{one.size() < other.size()};
    }
  }
}

}  // namespace kv
