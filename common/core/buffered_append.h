// Appends several short parts to a string in one step. Each step of a std::string checks its
// capacity and ends it with a zero, which costs more than a few bytes do.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>

#include "common/core/bytes.h"
#include "common/core/varint.h"

namespace kv {

/// Writes numbers and strings as varint.h does. `out` has them after finish().
class BufferedAppend {
 public:
  explicit BufferedAppend(Bytes& out) : out_(out) {}
  BufferedAppend(const BufferedAppend&) = delete;
  BufferedAppend& operator=(const BufferedAppend&) = delete;

  [[gnu::always_inline]] void byte(char value) {
    ensure_space(1);
    buffer_[used_++] = value;
  }
  [[gnu::always_inline]] void varint(std::uint64_t value) {
    ensure_space(varint_bytes_max);
    std::size_t used = used_;
    for (; value >= 0x80; value >>= 7) {
      buffer_[used++] = static_cast<char>(value | 0x80);
    }
    buffer_[used] = static_cast<char>(value);
    used_ = used + 1;
  }
  /// Without their length.
  [[gnu::always_inline]] void bytes(ByteView value) {
    if (value.size() > buffer_.size() - used_) [[unlikely]] {
      finish();
      out_.append(value);
    } else if (!value.empty()) {
      std::memcpy(buffer_.data() + used_, value.data(), value.size());
      used_ += value.size();
    }
  }
  [[gnu::always_inline]] void string(ByteView value) {
    varint(value.size());
    bytes(value);
  }
  void finish() {
    out_.append(buffer_.data(), used_);
    used_ = 0;
  }

 private:
  [[gnu::always_inline]] void ensure_space(std::size_t count) {
    if (used_ > buffer_.size() - count) [[unlikely]] {
      finish();
    }
  }

  Bytes& out_;
  std::size_t used_ = 0;
  std::array<char, 256> buffer_;
};

}  // namespace kv
