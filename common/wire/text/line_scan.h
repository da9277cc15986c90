// Searches lines sixteen bytes at a time, since every request needs it.
#pragma once

#include <bit>
#include <cstddef>
#include <cstring>

#include "common/core/bytes.h"
#include "common/core/sixteen.h"

namespace kv::wire {

/// The position of the first byte from `at` on for which `is` is true, or the text's size. `is`
/// gets sixteen bytes at once. At the end it may see some bytes twice; in a shorter text it gets
/// single bytes.
template <typename Is>
std::size_t first_that(Is is, ByteView text, std::size_t at = 0) {
  constexpr std::size_t step = sizeof(Sixteen);
  for (; at + step <= text.size(); at += step) {
    if (const unsigned bits = bits_of(is(sixteen_at<Sixteen>(text.data() + at))); bits != 0) {
      return at + static_cast<std::size_t>(std::countr_zero(bits));
    }
  }
  if (text.size() >= step) {
    const std::size_t last = text.size() - step;
    const unsigned bits = bits_of(is(sixteen_at<Sixteen>(text.data() + last))) >> (at - last);
    return bits != 0 ? at + static_cast<std::size_t>(std::countr_zero(bits)) : text.size();
  }
  while (at < text.size() && !is(static_cast<unsigned char>(text[at]))) {
    ++at;
  }
  return at;
}

/// As text.starts_with(word), without a call.
template <std::size_t N>
bool begins_with(ByteView text, const char (&word)[N]) {
  return text.size() >= N - 1 && std::memcmp(text.data(), word, N - 1) == 0;
}

/// A blank or a control byte: keys have neither.
inline constexpr auto is_foreign_to_keys = [](auto byte) { return (byte <= ' ') | (byte == 0x7f); };
inline constexpr auto is_cr_or_lf = [](auto byte) { return (byte == '\n') | (byte == '\r'); };

/// How many bytes at the front of `text` a key may have.
inline std::size_t key_length(ByteView text) {
  return first_that(is_foreign_to_keys, text);
}

}  // namespace kv::wire
