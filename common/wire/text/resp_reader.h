// Reads answers in Redis's protocol, one part at a time and without a copy. The elements of an
// array, map, set or push are the parts that follow it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/core/bytes.h"
#include "common/core/number_text.h"

namespace kv::wire {

struct RespPart {
  enum class State : std::uint8_t { unfinished, malformed, whole };

  State state = State::unfinished;
  char mark = 0;            // its first byte
  ByteView text{};          // the rest of its line, or a bulk string's content
  std::int64_t length = 0;  // of a bulk string or an aggregate; -1: null
  std::size_t bytes = 0;    // that it takes in the stream

  bool is_whole() const { return state == State::whole; }
  bool is_aggregate() const { return mark == '*' || mark == '%' || mark == '~' || mark == '>'; }
};

/// Reads only the first line, for a caller that takes a bulk string's content in chunks.
inline RespPart read_resp_line(ByteView stream) {
  const std::size_t end = stream.find("\r\n", 1);
  if (end == ByteView::npos) {
    return {};
  }
  RespPart part{.state = RespPart::State::whole,
                .mark = stream.front(),
                .text = stream.substr(1, end - 1),
                .bytes = end + 2};
  if (part.mark == '$' || part.is_aggregate()) {
    const std::optional<std::int64_t> length = integer_of(part.text);
    if (!length || *length < -1) {
      return {.state = RespPart::State::malformed};
    }
    part.length = *length;
  }
  return part;
}

/// An unfinished bulk string has its length already, so that the caller can refuse a long one.
inline RespPart read_resp_part(ByteView stream) {
  RespPart part = read_resp_line(stream);
  if (part.mark != '$' || part.length < 0) {
    return part;
  }
  stream.remove_prefix(part.bytes);
  if (stream.size() < static_cast<std::uint64_t>(part.length) + 2) {
    return {.length = part.length};
  }
  part.text = stream.substr(0, static_cast<std::size_t>(part.length));
  part.bytes += part.text.size() + 2;
  return stream.substr(part.text.size()).starts_with("\r\n")
             ? part
             : RespPart{.state = RespPart::State::malformed};
}

}  // namespace kv::wire
