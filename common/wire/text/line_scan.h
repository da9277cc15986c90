// Searches lines sixteen bytes at a time, since every request needs it.
#pragma once

#include <algorithm>
#include <bit>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstring>

#include "common/core/bytes.h"
#include "common/core/sixteen.h"
#include "common/kv/command.h"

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

/// The position of the first CR or LF from `at` on, or the text's size.
inline std::size_t first_cr_or_lf(ByteView text, std::size_t at = 0) {
  constexpr std::size_t short_bytes = 256;  // beyond these, two calls of memchr() are faster
  const std::size_t short_end = at + short_bytes;
  at = first_that(is_cr_or_lf, {text.data(), std::min(text.size(), short_end)}, at);
  if (at < short_end) [[likely]] {
    return at;
  }
  const ByteView line = text.substr(0, text.find('\n', at));
  return std::min(line.find('\r', at), line.size());
}

/// How many bytes at the front of `text` a key may have.
inline std::size_t key_length(ByteView text) {
  return first_that(is_foreign_to_keys, text);
}

/// An ID has only A-Z a-z 0-9 _ -.
inline constexpr auto is_foreign_to_ids = []<typename Byte>(Byte byte) {
  return (static_cast<Byte>((byte | 0x20) - 'a') > 25) & (static_cast<Byte>(byte - '0') > 9) &
         (byte != '_') & (byte != '-');
};

/// Returns the length of the part of an ID at the front of `text`, or 0 if it is too long.
inline std::size_t id_part_length(ByteView text) {
  const std::size_t length = first_that(is_foreign_to_ids, text);
  return length <= origin_part_bytes_max ? length : 0;
}

/// Removes an ID from the front of `text`, and sets its parts as in Origin. The ID must end with
/// `text`, or at a blank. If this returns false, nothing has changed.
inline bool take_id_parts(ByteView& text, ByteView& client, std::uint64_t& sequence) {
  const std::size_t dot = id_part_length(text);
  if (dot == 0 || dot == text.size() || text[dot] != '.') {
    return false;
  }
  const ByteView rest = text.substr(dot + 1);
  const auto ends_at = [rest](std::size_t at) { return at == rest.size() || rest[at] == ' '; };
  // A sequence is a positive number in the form that to_chars() writes.
  std::uint64_t number = 0;
  const auto [stop, error] = std::from_chars(rest.data(), rest.data() + rest.size(), number);
  auto length = static_cast<std::size_t>(stop - rest.data());
  if (error != std::errc{} || rest.front() == '0' || !ends_at(length)) {
    number = 0;
    length = id_part_length(rest);
    if (length == 0 || !ends_at(length)) {
      return false;
    }
  }
  sequence = number;
  client = text.substr(0, number > 0 ? dot : dot + 1 + length);
  text = rest.substr(length);
  return true;
}

}  // namespace kv::wire
