// Compact integers and strings: LEB128 numbers, strings with their length in front, and hashes as
// eight bytes, since hashes are rarely small.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/core/bytes.h"

namespace kv {

inline constexpr std::size_t varint_bytes_max = 10;
inline constexpr std::size_t fixed_bytes = 8;

inline void write_varint(Bytes& out, std::uint64_t value) {
  while (value >= 0x80) {
    out.push_back(static_cast<char>(value | 0x80));
    value >>= 7;
  }
  out.push_back(static_cast<char>(value));
}

inline void write_string(Bytes& out, ByteView value) {
  write_varint(out, value.size());
  out.append(value);
}

/// The part of read_varint() for a number of several bytes.
inline std::optional<std::uint64_t> read_long_varint(ByteView& bytes) {
  const char* const first = bytes.data();
  const std::size_t count = bytes.size() < varint_bytes_max ? bytes.size() : varint_bytes_max;
  std::uint64_t value = 0;
  for (std::size_t i = 0; i < count; ++i) {
    const auto byte = static_cast<std::uint8_t>(first[i]);
    value |= static_cast<std::uint64_t>(byte & 0x7f) << (7 * i);
    if (byte < 0x80) {
      bytes.remove_prefix(i + 1);
      return i + 1 < varint_bytes_max || byte <= 1 ? std::optional{value} : std::nullopt;
    }
  }
  bytes.remove_prefix(count);
  return std::nullopt;
}

/// Removes a number from the front of `bytes`. Nothing if it is cut short or exceeds 64 bits.
[[gnu::always_inline]] inline std::optional<std::uint64_t> read_varint(ByteView& bytes) {
  if (bytes.empty() || static_cast<std::uint8_t>(bytes.front()) >= 0x80) {
    return read_long_varint(bytes);
  }
  const auto value = static_cast<std::uint8_t>(bytes.front());
  bytes.remove_prefix(1);
  return value;
}

/// Removes a string from the front of `bytes`. Nothing if its length exceeds the rest.
[[gnu::always_inline]] inline std::optional<ByteView> read_string(ByteView& bytes) {
  const std::optional<std::uint64_t> length = read_varint(bytes);
  if (!length || *length > bytes.size()) {
    return std::nullopt;
  }
  const ByteView value{bytes.data(), static_cast<std::size_t>(*length)};
  bytes.remove_prefix(value.size());
  return value;
}

/// Little-endian.
inline void write_fixed(Bytes& out, std::uint64_t value) {
  std::array<char, fixed_bytes> bytes{};
  for (char& byte : bytes) {
    byte = static_cast<char>(value);
    value >>= 8;
  }
  out.append(bytes.data(), bytes.size());
}

/// Removes eight bytes from the front of `bytes`. Nothing if there are fewer.
inline std::optional<std::uint64_t> read_fixed(ByteView& bytes) {
  if (bytes.size() < fixed_bytes) {
    return std::nullopt;
  }
  std::uint64_t value = 0;
  for (std::size_t i = 0; i < fixed_bytes; ++i) {
    value |= static_cast<std::uint64_t>(static_cast<std::uint8_t>(bytes[i])) << (8 * i);
  }
  bytes.remove_prefix(fixed_bytes);
  return value;
}

}  // namespace kv
