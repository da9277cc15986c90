#include "common/wire/text/plain_line.h"

#include <algorithm>
#include <cstring>

#include "common/wire/text/line.h"
#include "common/wire/text/line_scan.h"

namespace kv::wire {
namespace {

constexpr std::uint32_t four_bytes(std::string_view text) {
  return static_cast<std::uint32_t>(text[0]) | static_cast<std::uint32_t>(text[1]) << 8 |
         static_cast<std::uint32_t>(text[2]) << 16 | static_cast<std::uint32_t>(text[3]) << 24;
}

constexpr std::size_t verb_bytes = 4;  // three letters and a blank
constexpr std::uint32_t get_word = four_bytes("GET ");
constexpr std::uint32_t put_word = four_bytes("PUT ");

/// The length of the line end at `at`; 0 if there is none.
std::uint32_t line_end_bytes(ByteView lines, std::size_t at) {
  if (at < lines.size() && lines[at] == '\n') [[likely]] {
    return 1;
  }
  return at + 1 < lines.size() && lines[at] == '\r' && lines[at + 1] == '\n' ? 2 : 0;
}

/// A client counts its requests, so an ID mostly differs from the last one only in its last digit.
/// Comparing them takes a fifth of the instructions of parsing.
bool read_similar_id(ByteView lines, const PlainRequest& last, PlainRequest& line) {
  const std::size_t size = last.id_text.size();
  // Beyond these numbers, another digit could be a leading zero, or overflow.
  if (last.sequence < 10 || last.sequence > UINT64_MAX - 10 || lines.size() < size) {
    return false;
  }
  const std::size_t digit_at = size - 2;
  const unsigned digit = static_cast<unsigned>(lines[digit_at]) - '0';
  if (digit > 9 || lines[size - 1] != ' ' ||
      std::memcmp(lines.data(), last.id_text.data(), digit_at) != 0) {
    return false;
  }
  line.id_text = {lines.data(), size};
  line.client = last.client;
  line.sequence = last.sequence - (static_cast<unsigned>(last.id_text[digit_at]) - '0') + digit;
  return true;
}

/// False if `lines` begins with an invalid ID.
bool read_id(ByteView lines, PlainRequest& line) {
  line.id_text = line.client = {};
  line.sequence = 0;
  if (!lines.starts_with('@')) {
    return true;
  }
  ByteView rest = lines.substr(1);
  if (!take_id_parts(rest, line.client, line.sequence) || rest.empty()) [[unlikely]] {
    return false;
  }
  line.id_text = {lines.data(), lines.size() - rest.size() + 1};
  return true;
}

/// Whether a plain request follows the ID that `line` has already. If so, sets the rest of `line`.
bool read_get_or_put(ByteView lines, PlainRequest& line) {
  lines.remove_prefix(line.id_text.size());
  std::uint32_t verb = 0;
  static_assert(sizeof verb == verb_bytes);
  if (lines.size() <= verb_bytes) {
    return false;
  }
  std::memcpy(&verb, lines.data(), sizeof verb);
  const bool put = verb == put_word;
  if (verb != (put ? put_word : get_word)) [[unlikely]] {
    return false;
  }
  const char* const key = lines.data() + verb_bytes;
  const std::size_t key_bytes =
      key_length({key, std::min(lines.size() - verb_bytes, line_key_bytes_max + 1)});
  if (key_bytes == 0 || key_bytes > line_key_bytes_max) [[unlikely]] {
    return false;
  }
  const std::size_t key_end = verb_bytes + key_bytes;
  std::size_t value_begin = key_end;
  std::size_t end = key_end;
  if (put) {
    if (key_end == lines.size() || lines[key_end] != ' ') [[unlikely]] {
      return false;
    }
    value_begin = key_end + 1;
    end = first_cr_or_lf(lines, value_begin);
  }
  const std::uint32_t end_bytes = line_end_bytes(lines, end);
  if (end_bytes == 0 || end - value_begin > value_bytes_max) [[unlikely]] {
    return false;
  }
  line.gets = !put;
  line.bytes = line.id_text.size() + end + end_bytes;
  line.key = {key, key_bytes};
  line.value = {lines.data() + value_begin, end - value_begin};
  return true;
}

}  // namespace

[[gnu::flatten]] std::size_t read_plain_lines(ByteView lines, std::span<PlainRequest> requests) {
  std::size_t count = 0;
  for (PlainRequest& line : requests) {
    const bool has_similar_id = count > 0 && read_similar_id(lines, requests[count - 1], line);
    if (!(has_similar_id || read_id(lines, line)) || !read_get_or_put(lines, line)) {
      break;
    }
    lines.remove_prefix(line.bytes);
    ++count;
  }
  return count;
}

}  // namespace kv::wire
