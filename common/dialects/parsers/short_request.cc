#include "common/dialects/parsers/short_request.h"

#include <charconv>

#include "common/core/number_text.h"
#include "common/dialects/parsers/memcache.h"
#include "common/store/commands/memcache_commands.h"
#include "common/wire/text/line_scan.h"

namespace kv::dialects {
namespace {

constexpr std::size_t crlf_bytes = 2;

/// A word behind its length.
bool take_word(ByteView& bytes, ByteView& word) {
  std::size_t length = 0;
  const std::size_t head = short_head_bytes(bytes, '$', length);
  if (head == 0 || bytes.size() < head + length + crlf_bytes) {
    return false;
  }
  word = {bytes.data() + head, length};
  bytes.remove_prefix(head + length + crlf_bytes);
  return true;
}

/// Adds the two words `EX SECONDS` or `PX MILLISECONDS`, in any letter case, to the request.
[[gnu::noinline]] bool read_lifetime(ByteView bytes, PlainRequest& request) {
  const std::size_t words_bytes = bytes.size();
  ByteView unit;
  ByteView digits;
  if (!take_word(bytes, unit) || !take_word(bytes, digits) || unit.size() != 2 ||
      (unit[1] | 0x20) != 'x') {
    return false;
  }
  const std::int64_t number = wire::integer_of(digits).value_or(0);
  const std::int64_t unit_ms = (unit[0] | 0x20) == 'e' ? 1000 : 1;
  if (number <= 0 || number > UINT32_MAX / unit_ms || (unit_ms == 1 && (unit[0] | 0x20) != 'p')) {
    return false;
  }
  request.lives_ms = static_cast<std::uint32_t>(number * unit_ms);
  request.bytes += words_bytes - bytes.size();
  return true;
}

/// A blank, and a number of up to ten digits.
bool take_number(ByteView& bytes, std::uint32_t& number) {
  const ByteView word = bytes.substr(0, 11);
  if (!word.starts_with(' ')) {
    return false;
  }
  const auto [end, error] = std::from_chars(word.data() + 1, word.data() + word.size(), number);
  bytes.remove_prefix(static_cast<std::size_t>(end - word.data()));
  return error == std::errc{};
}

}  // namespace

std::size_t short_head_bytes(ByteView bytes, char kind, std::size_t& number) {
  constexpr std::size_t digits_max = 6;
  const auto digit_at = [bytes](std::size_t at) { return static_cast<unsigned>(bytes[at]) - '0'; };
  if (bytes.size() < 4 || bytes[0] != kind || digit_at(1) > 9) {
    return 0;
  }
  std::size_t value = digit_at(1);
  std::size_t at = 2;
  for (; at < bytes.size() && bytes[at] != '\r'; ++at) {  // most heads have one digit, and end here
    if (value == 0 || at > digits_max || digit_at(at) > 9) {
      return 0;
    }
    value = 10 * value + digit_at(at);
  }
  if (at + 1 >= bytes.size() || bytes[at + 1] != '\n') {
    return 0;
  }
  number = value;
  return at + 2;
}

[[gnu::flatten]] bool read_short_resp(ByteView bytes, PlainRequest& request) {
  constexpr std::size_t name_at = ByteView{"*2\r\n$3\r\n"}.size();
  constexpr std::size_t key_at = name_at + 3 + crlf_bytes;
  if (bytes.size() < key_at) {
    return false;
  }
  const auto is_named = [bytes](const char (&name)[4]) {  // in any letter case
    return (bytes[name_at] | 0x20) == name[0] && (bytes[name_at + 1] | 0x20) == name[1] &&
           (bytes[name_at + 2] | 0x20) == name[2];
  };
  request.value = {};
  request.lives_ms = request.flags = 0;
  request.gets = wire::begins_with(bytes, "*2\r\n$3\r\n") && is_named("get");
  const bool is_plain = request.gets || wire::begins_with(bytes, "*3\r\n$3\r\n");
  if (!request.gets &&
      !((is_plain || wire::begins_with(bytes, "*5\r\n$3\r\n")) && is_named("set"))) {
    return false;
  }
  ByteView rest = bytes.substr(key_at);
  if (!take_word(rest, request.key) || (!request.gets && !take_word(rest, request.value))) {
    return false;
  }
  request.bytes = bytes.size() - rest.size();
  return is_plain || read_lifetime(rest, request);
}

bool read_short_memcache(ByteView bytes, PlainRequest& request) {
  constexpr std::size_t verb_bytes = 4;
  request.value = {};
  request.lives_ms = request.flags = 0;
  request.gets = wire::begins_with(bytes, "get ");
  if (!request.gets && !wire::begins_with(bytes, "set ")) {
    return false;
  }
  ByteView rest = bytes.substr(verb_bytes);
  request.key = rest.substr(0, wire::key_length(rest.substr(0, memcache_key_bytes_max + 1)));
  rest.remove_prefix(request.key.size());
  if (request.key.empty() || request.key.size() > memcache_key_bytes_max) {
    return false;
  }
  if (!request.gets) {
    std::uint32_t seconds = 0;
    if (!take_number(rest, request.flags) || !take_number(rest, seconds) ||
        seconds > commands::memcache_seconds_from_now_max) {
      return false;
    }
    request.lives_ms = seconds * 1000;
    std::size_t length = 0;
    const std::size_t head = short_head_bytes(rest, ' ', length);
    if (head == 0 || rest.size() < head + length) {
      return false;
    }
    request.value = rest.substr(head, length);
    rest.remove_prefix(head + length);
  }
  request.bytes = bytes.size() - rest.size() + crlf_bytes;
  return wire::begins_with(rest, "\r\n");
}

}  // namespace kv::dialects
