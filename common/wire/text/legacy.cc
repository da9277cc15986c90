#include "common/wire/text/legacy.h"

#include <algorithm>
#include <array>
#include <string>

#include "common/core/check.h"
#include "common/core/utf8.h"

namespace kv::wire {
namespace {

constexpr std::size_t length_bytes = 2;
constexpr std::string_view legacy_usage = "send PUT key value, GET key or DELETE key";

std::size_t frame_length(ByteView frame) {
  return static_cast<std::size_t>(static_cast<unsigned char>(frame[0])) << 8 |
         static_cast<unsigned char>(frame[1]);
}

/// Whether the text so far may be the beginning of a request.
bool may_be_request(ByteView text) {
  return std::ranges::any_of(
      std::to_array<ByteView>({"put ", "get ", "delete "}), [text](ByteView verb) {
        return std::ranges::equal(text.substr(0, verb.size()), verb.substr(0, text.size()),
                                  [](char a, char b) { return (a | 0x20) == b; });
      });
}

// A surrogate, half of a character beyond U+FFFF: 0xed, then 0xa0 to 0xaf or 0xb0 to 0xbf, then six
// more bits.
constexpr std::size_t surrogate_bytes = 3;

bool is_surrogate(ByteView text, unsigned char second) {
  return text.size() >= surrogate_bytes && text[0] == '\xed' &&
         (static_cast<unsigned char>(text[1]) & 0xf0) == second &&
         (static_cast<unsigned char>(text[2]) & 0xc0) == 0x80;
}

std::uint32_t six_bits(char byte) {
  return static_cast<unsigned char>(byte) & 0x3f;
}

void append_surrogate(Bytes& out, std::uint32_t code) {
  out += '\xed';
  out += static_cast<char>(0x80 | (code >> 6 & 0x3f));
  out += static_cast<char>(0x80 | (code & 0x3f));
}

/// Appends `word key -> value`, or that this is too long.
void append_pair(Bytes& out, std::string_view word, ByteView key, ByteView value,
                 std::size_t text_bytes_max) {
  constexpr std::string_view arrow = " -> ";
  out.append(word).append(1, ' ').append(key);
  if (word.size() + 1 + key.size() + arrow.size() + value.size() > text_bytes_max) {
    out.append(": its ").append(std::to_string(value.size()));
    out.append(" bytes are too many for this answer");
    return;
  }
  out.append(arrow).append(value);
}

void append_done(Bytes& out, const Command& command, const ReplyView& reply,
                 std::size_t text_bytes_max) {
  switch (command.verb) {
    case Verb::get:
      return append_pair(out, "Retrieved", command.key, reply.value, text_bytes_max);
    case Verb::put:
      return append_pair(out, "Stored", command.key, command.value, text_bytes_max);
    case Verb::erase:
      out.append("Deleted ").append(command.key);
      return;
    default:
      out.append("Done");
  }
}

void append_reason(Bytes& out, std::string_view text, std::string_view why,
                   std::size_t text_bytes_max) {
  out.append(text);
  if (!why.empty()) {
    out.append(": ").append(cut_utf8(why, text_bytes_max - text.size() - 2));
  }
}

}  // namespace

Dialect dialect_of(ByteView first_bytes) {
  if (first_bytes.empty()) {
    return Dialect::undecided;
  }
  const char first = first_bytes.front();
  if (first == '\0') {  // a frame of up to 255 bytes; no person types this
    return Dialect::legacy;
  }
  if (first_bytes.size() < length_bytes) {
    return Dialect::undecided;
  }
  const std::size_t length = frame_length(first_bytes);
  const ByteView text = first_bytes.substr(length_bytes, length);
  const bool control =
      first > '\0' &&
      first < ' ';  // the length of a frame, or a key such as Enter, Tab or an arrow
  if (!control && !may_be_request(text)) {
    return Dialect::line;
  }
  if (text.contains('\n')) {  // a request in a frame has none
    return Dialect::line;
  }
  return text.size() == length ? Dialect::legacy : Dialect::undecided;
}

Bytes from_frame_text(ByteView text) {
  Bytes utf8;
  while (!text.empty()) {
    if (is_surrogate(text, 0xa0) && is_surrogate(text.substr(surrogate_bytes), 0xb0)) {
      const std::uint32_t code =
          0x10000 + ((six_bits(text[1]) & 0xf) << 16 | six_bits(text[2]) << 10 |
                     (six_bits(text[4]) & 0xf) << 6 | six_bits(text[5]));
      append_utf8(utf8, code);
      text.remove_prefix(2 * surrogate_bytes);
    } else if (text.starts_with("\xc0\x80")) {
      utf8 += '\0';
      text.remove_prefix(2);
    } else {
      utf8 += text.front();
      text.remove_prefix(1);
    }
  }
  return utf8;
}

Bytes to_frame_text(ByteView text) {
  Bytes java;
  while (!text.empty()) {
    const auto [code, length] = first_character(text);
    if (length == 4) {
      append_surrogate(java, 0xd800 | (code - 0x10000) >> 10);
      append_surrogate(java, 0xdc00 | (code & 0x3ff));
    } else if (length == 0) {
      append_utf8(java, replacement_character);
    } else if (text.front() == '\0') {
      java += "\xc0\x80";
    } else {
      java += text.substr(0, length);
    }
    text.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return java;
}

bool take_legacy_frame(ByteView& stream, ByteView& text) {
  if (stream.size() < length_bytes) {
    return false;
  }
  const std::size_t length = frame_length(stream);
  if (stream.size() - length_bytes < length) {
    return false;
  }
  text = stream.substr(length_bytes, length);
  stream.remove_prefix(length_bytes + length);
  return true;
}

void append_legacy_frame(Bytes& out, ByteView text) {
  check(text.size() <= legacy_text_bytes_max);
  out += static_cast<char>(text.size() >> 8);
  out += static_cast<char>(text.size() & 0xff);
  out += text;
}

void parse_legacy(ByteView text, LineRequest& request) {
  parse_line(text, request);
  const Verb verb = request.command.verb;
  const bool known = verb == Verb::put || verb == Verb::get || verb == Verb::erase;
  if (request.kind == LineRequest::Kind::command && known &&
      request.command.origin.client.empty() && request.command.lives_ms == 0 &&
      !request.command.wants_revision) {
    return;
  }
  parse_line({}, request);  // this protocol has no IDs and no other verbs, so clear their fields
  request.why = legacy_usage;
}

void append_legacy_answer(Bytes& out, const Command& command, const ReplyView& reply,
                          std::size_t text_bytes_max) {
  check(text_bytes_max >= legacy_text_bytes_min && text_bytes_max <= legacy_text_bytes_max);
  switch (reply.status) {
    case Status::ok:
      return append_done(out, command, reply, text_bytes_max);
    case Status::not_found:
      out.append("Key not found");
      return;
    case Status::bad_request:
      out.append(legacy_malformed_answer);
      return;
    case Status::conflict:
    case Status::aborted:
    case Status::unavailable:
      return append_reason(out, "Not done", reply.why, text_bytes_max);
    case Status::unknown:
      return append_reason(out, "Perhaps done, perhaps not", reply.why, text_bytes_max);
  }
}

void append_legacy_frame_answer(Bytes& out, const Command& command, const ReplyView& reply) {
  Command asked;
  asked.verb = command.verb;
  asked.key = to_frame_text(command.key);
  asked.value = to_frame_text(command.value);
  const Bytes value = to_frame_text(reply.value);
  const Bytes why = to_frame_text(reply.why);
  Bytes text;
  append_legacy_answer(text, asked, {.status = reply.status, .value = value, .why = why});
  append_legacy_frame(out, text);
}

bool is_legacy_answer(ByteView text) {
  constexpr ByteView beginnings[] = {"Stored ",  "Retrieved ", "Deleted ",     "Key not found",
                                     "Not done", "Perhaps ",   "Invalid comma"};
  return std::ranges::any_of(beginnings, [text](ByteView each) { return text.starts_with(each); });
}

}  // namespace kv::wire
