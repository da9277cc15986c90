// A fast parser for the two most common requests, several lines at once.
//
// It handles plain lines only: `GET key` and `PUT key value`, without an ID, the verb in capitals.
// It reads each byte once and copies nothing. parse_line() handles all other lines.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "common/core/bytes.h"
#include "common/wire/text/line.h"

namespace kv::wire {

struct LineAhead {
  enum class Kind : std::uint8_t { get, put, other };

  Kind kind = Kind::other;
  std::uint32_t bytes = 0;  // with LF
  ByteView key;             // of a get or a put
  ByteView value;           // of a put
};

/// The complete lines at the front: …
struct LinesAhead {
  static constexpr std::size_t lines_max = 32;

  std::size_t next = 0;   // … from this one …
  std::size_t count = 0;  // … to this one; both 0: there are none
  std::array<LineAhead, lines_max> lines;

  bool empty() const { return next == count; }
  const LineAhead& front() const { return lines[next]; }
};

/// Parses the complete lines at the front of `lines`, whose first `clean` bytes have no LF. The
/// results point into `lines`.
void look_ahead(ByteView lines, std::size_t clean, LinesAhead& ahead);

/// The same result as parse_line(): `line` is without its line end, and look_ahead() found `ahead`
/// in it.
void parse_line_ahead(ByteView line, const LineAhead& ahead, LineRequest& request);

}  // namespace kv::wire
