// Converts integers to text and back, and joins the parts of answers.
#pragma once

#include <algorithm>
#include <charconv>
#include <concepts>
#include <cstdint>
#include <optional>

#include "common/core/bytes.h"

namespace kv::wire {

/// Parses an integer. Nothing if `text` has anything else: a blank, a plus, a leading zero.
template <typename Number = std::int64_t>
std::optional<Number> integer_of(ByteView text) {
  Number number = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number);
  const ByteView digits = text.starts_with('-') ? text.substr(1) : text;
  const bool plain = !digits.empty() && (digits == "0" ? text.size() == 1 : digits[0] != '0');
  return error == std::errc{} && stop == end && plain ? std::optional{number} : std::nullopt;
}

/// A number as memcached reads it, in a request or in a value: blanks, a plus and zeros may come
/// before it, and anything after a blank.
template <typename Number = std::int64_t>
std::optional<Number> memcache_number_of(ByteView text) {
  constexpr ByteView blanks = " \t\n\v\f\r";
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  text = text.substr(0, text.find_first_of(blanks));
  text.remove_prefix(text.starts_with('+') && !text.starts_with("+-") ? 1 : 0);
  Number number = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number);
  return error == std::errc{} && stop == end ? std::optional{number} : std::nullopt;
}

/// A number as text, without an allocation.
class NumberText {
 public:
  template <std::integral Number>
  explicit NumberText(Number number)
      : end_(std::to_chars(text_, text_ + sizeof text_, number).ptr) {}
  NumberText(const NumberText&) = delete;
  NumberText& operator=(const NumberText&) = delete;

  ByteView text() const { return {text_, end_}; }

 private:
  char text_[24];
  const char* end_;
};

/// The case of append_joined() with long parts. Without the reserve(), a short last part could move
/// all the others.
template <std::same_as<ByteView>... Parts>
[[gnu::noinline]] void append_long_parts(Bytes& out, Parts... parts) {
  if (const std::size_t size = out.size() + (parts.size() + ...); size > out.capacity()) {
    out.reserve(std::max(size, 2 * out.capacity()));
  }
  (out.append(parts), ...);
}

/// Appends all parts. `out` grows only once, since that costs more than copying a short answer.
template <std::same_as<ByteView>... Parts>
[[gnu::always_inline]] inline void append_joined(Bytes& out, Parts... parts) {
  constexpr std::size_t short_bytes = 1024;
  const std::size_t bytes = (parts.size() + ...);
  if (bytes > short_bytes) {
    return append_long_parts(out, parts...);
  }
  const std::size_t before = out.size();
  out.resize(before + bytes);
  char* end = out.data() + before;
  ((end = std::copy_n(parts.data(), parts.size(), end)), ...);
}

template <typename Number>
void append_integer(Bytes& out, Number number) {
  char text[24];
  out.append(text, std::to_chars(text, text + sizeof text, number).ptr);
}

}  // namespace kv::wire
