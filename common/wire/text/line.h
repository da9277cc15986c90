// The line protocol: one request per line, one answer per line. So netcat works as a client.
//
// docs/PROTOCOL.md is normative. These functions handle single lines; the owner of the stream finds
// the line ends.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/core/bytes.h"
#include "common/kv/command.h"
#include "common/kv/failure_reason.h"

namespace kv::wire {

/// The longest key that a line can name; the store keeps longer ones.
inline constexpr std::size_t line_key_bytes_max = 250;

/// The longest request line without LF or CRLF: ID, verb, key, value and blanks.
inline constexpr std::size_t line_bytes_max =
    value_bytes_max + line_key_bytes_max + 2 * origin_part_bytes_max + 64;

/// The longest answer in one UDP datagram, for IPv4 and IPv6.
inline constexpr std::size_t datagram_bytes_max = 65'507;

/// A parsed request line of the line protocol or the legacy one. Reuse the object: its strings keep
/// their capacity.
///
/// `multi` begins a batch; `exec` or `discard` ends it. The conversation collects the lines in
/// between (see sockets::OpenBatch). A `guard` has a key and a value, a `guard_absent` only a key.
/// None of these is allowed in a datagram.
struct LineRequest {
  enum class Kind : std::uint8_t {
    command,
    exit,
    malformed,
    multi,
    guard,
    guard_absent,
    exec,
    discard,
  };

  Kind kind = Kind::malformed;
  FailureReason reason = FailureReason::other;  // the code of `why`
  Command command;        // empty unless kind is command; its origin is set if it could be parsed
  std::string_view why;   // malformed: what is wrong and what would be right; a literal
  Revision revision = 0;  // of a guard: see Guard
};

/// Empties every field; strings keep their capacity.
void clear(LineRequest& request);

/// `line` without LF or CRLF at its end, as a datagram may have one.
constexpr ByteView without_line_end(ByteView line) {
  if (line.ends_with('\n')) {
    line.remove_suffix(1);
    if (line.ends_with('\r')) {
      line.remove_suffix(1);
    }
  }
  return line;
}

/// Parses one line without its line end. An invalid line is `malformed`. Sets every field of
/// `request`.
void parse_line(ByteView line, LineRequest& request);

/// Appends the answer to an operation, with its LF. It is always one line: a value with CR or LF
/// (from another protocol) becomes an ERROR that says so; in a reason, such bytes become blanks.
void append_line_answer(Bytes& out, const Origin& origin, Verb verb, const ReplyView& reply);

/// Whether every dialect can express this key: 1 to line_key_bytes_max bytes, without white space
/// and control bytes.
bool is_key(ByteView text);

/// Whether append_line_request() can write `command`: no batch; a key, values and an ID that fit
/// into a line.
bool fits_line(const Command& command);

/// Appends `command` as a request line with its LF. check() that it fits_line().
void append_line_request(Bytes& out, const Command& command);

/// Appends the answer to a line inside a batch, with its LF.
void append_line_queued(Bytes& out, const Origin& origin);

struct LineAnswer {
  Origin origin;
  Reply reply;
  bool has_value = false;  // VALUE instead of OK: see answers_with_value()

  bool operator==(const LineAnswer&) const = default;
};

/// The reasons of a port with a password. Clients may rely on these two texts.
inline constexpr std::string_view password_needed_why = "a password is needed: AUTH password";
inline constexpr std::string_view password_wrong_why = "the password is wrong";

/// Parses one answer line without its line end. False if it is none. Sets every field of `answer`.
bool parse_line_answer(ByteView line, LineAnswer& answer);

/// Parses an ID `client.sequence` (see Origin). False, and an empty origin, unless both parts are 1
/// to origin_part_bytes_max characters of A-Z a-z 0-9 _ -.
bool parse_origin(std::string_view id, Origin& origin);

/// Appends the ID exactly as parse_origin() read it. An empty origin adds nothing.
void append_origin(Bytes& out, const Origin& origin);

}  // namespace kv::wire
