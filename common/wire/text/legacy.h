// The protocol of the original course's Java clients. Over TCP: a two-byte big-endian length, then
// text in Java's modified UTF-8 (writeUTF). Over UDP: only the text.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/core/bytes.h"
#include "common/kv/command.h"
#include "common/wire/text/line.h"

namespace kv::wire {

inline constexpr std::size_t legacy_text_bytes_max = 65535;

/// The protocol of a TCP connection.
enum class Dialect : std::uint8_t { undecided, line, legacy };

/// Tells the two protocols apart by the first bytes of a connection. Pass all bytes received so
/// far. The result is `undecided` while more bytes could change it: that takes at most one frame.
/// One or two bytes that end in LF are undecided as well. Mostly someone pressed Enter, but they
/// may be the length of a frame.
Dialect dialect_of(ByteView first_bytes);

/// Takes one frame's text from the front of `stream`. False while it is incomplete.
bool take_legacy_frame(ByteView& stream, ByteView& text);

/// Appends `text` as a frame; check() that it is at most legacy_text_bytes_max long.
void append_legacy_frame(Bytes& out, ByteView text);

/// Converts between the text of a frame and UTF-8. NUL and characters beyond U+FFFF differ. Invalid
/// UTF-8 becomes U+FFFD in a frame, since Java's readUTF would fail on it.
Bytes from_frame_text(ByteView text);
Bytes to_frame_text(ByteView text);

/// Parses `PUT key value`, `GET key` or `DELETE key`, with the limits of the line protocol.
/// Everything else is malformed. Sets every field of `request`. For UDP, call without_line_end()
/// first.
void parse_legacy(ByteView text, LineRequest& request);

/// Appends the text of an answer without a frame: at most `text_bytes_max` bytes, whatever the
/// store holds. The answer repeats the key and value of `command`; if they are too long for that,
/// it says so. For UDP, pass datagram_bytes_max.
void append_legacy_answer(Bytes& out, const Command& command, const ReplyView& reply,
                          std::size_t text_bytes_max = legacy_text_bytes_max);

/// The same as a complete frame.
void append_legacy_frame_answer(Bytes& out, const Command& command, const ReplyView& reply);

/// The smallest valid `text_bytes_max`: the longest text with a key.
inline constexpr std::size_t legacy_text_bytes_min = line_key_bytes_max + 100;

/// The answer to a malformed request.
inline constexpr ByteView legacy_malformed_answer = "Invalid command";

/// Whether `text` may be an answer of this protocol. No request looks like one.
bool is_legacy_answer(ByteView text);

}  // namespace kv::wire
