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

/// Whether `lines` begins with a plain line. If so, sets `line`.
bool read_plain(ByteView lines, PlainRequest& line) {
  line.id_text = line.client = {};
  line.sequence = 0;
  if (lines.starts_with('@')) {
    ByteView rest = lines.substr(1);
    if (!take_id_parts(rest, line.client, line.sequence) || rest.empty()) [[unlikely]] {
      return false;
    }
    line.id_text = {lines.data(), lines.size() - rest.size() + 1};
    lines.remove_prefix(line.id_text.size());
  }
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
    end = first_that(is_cr_or_lf, lines, value_begin);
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
  while (count < requests.size() && read_plain(lines, requests[count])) {
    lines.remove_prefix(requests[count++].bytes);
  }
  return count;
}

}  // namespace kv::wire
