// Reads text files as UTF-8. A byte-order mark names the encoding: UTF-8, or UTF-16, which some
// Windows programs write. A file without a mark is UTF-8.
#pragma once

#include <cstdint>

#include "common/core/bytes.h"

namespace kv::wire {

/// Decodes a file chunk by chunk. The first chunk must have the first three bytes of the file,
/// because they show the encoding.
class TextDecoder {
 public:
  /// Returns `chunk` as UTF-8 without a byte-order mark. The result points into `chunk` or into
  /// this object, and is valid until the next call. Half a UTF-16 character waits for the next
  /// chunk.
  ByteView decode(ByteView chunk);

 private:
  enum class Encoding : std::uint8_t { unknown, utf8, utf16_little, utf16_big };

  Encoding encoding_ = Encoding::unknown;
  Bytes undecoded_;  // between two calls: the start of a UTF-16 character
  Bytes decoded_;
};

/// The text of a whole file as UTF-8. Lines end with LF or CRLF.
Bytes plain_text(ByteView file);

}  // namespace kv::wire
