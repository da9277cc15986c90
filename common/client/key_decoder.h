// Turns a terminal's bytes into the keys of the line editor.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

namespace kv::client {

/// 0 to 255: this byte. Other keys have one of the bits below.
using Key = int;

inline constexpr Key with_alt = 0x100;     // and a byte: it came after Esc
inline constexpr Key quoted_key = 0x200;   // and a byte: it came after Ctrl-V, and is text
inline constexpr Key with_ctrl_x = 0x400;  // and a byte: it came after Ctrl-X
inline constexpr Key delete_key = 0x800;
inline constexpr Key unknown_key = 0x801;

constexpr Key ctrl(char letter) {
  return letter & 0x1f;
}

/// Arrows, Home and End become the control keys that do the same. Any other escape sequence is one
/// unknown_key, so that no part of it becomes text.
class KeyDecoder {
 public:
  /// Nothing while the key needs more bytes.
  std::optional<Key> feed(char typed);
  /// Whether the last key was Ctrl-V.
  bool is_quoting() const { return prefix_ == quoted_key; }

 private:
  static constexpr std::size_t sequence_bytes_max = 32;

  std::optional<Key> continue_sequence(unsigned char byte);

  Key prefix_ = 0;        // one of the bits, for the next byte
  std::string sequence_;  // after Esc, beginning with [ or O
};

}  // namespace kv::client
