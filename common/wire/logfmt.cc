#include "common/wire/logfmt.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <iterator>

#include <boost/algorithm/hex.hpp>

#include "common/core/utf8.h"
#include "common/wire/text/eight_bytes.h"

namespace kv::wire {
namespace {

constexpr bool bare(char byte) {
  return byte > ' ' && byte < 0x7f && byte != '"' && byte != '\\' && byte != '=';
}

/// Not 0 if one of the eight bytes is 0.
constexpr std::uint64_t zero_in(std::uint64_t eight) {
  return (eight - ones) & ~eight & tops;
}

/// As bare(), for eight bytes at once.
constexpr bool all_bare(std::uint64_t eight) {
  const std::uint64_t below_0x21 = (eight - ones * 0x21) & ~eight;
  const std::uint64_t above_0x7e = eight | (eight + ones);
  const std::uint64_t special =
      zero_in(eight ^ ones * '"') | zero_in(eight ^ ones * '\\') | zero_in(eight ^ ones * '=');
  return ((below_0x21 | above_0x7e | special) & tops) == 0;
}

/// For text with characters beyond ASCII.
bool all_characters_bare(std::string_view value) {
  while (!value.empty()) {
    const std::size_t length = printable_utf8_length(value);
    if (length < 2 && !bare(value.front())) {
      return false;
    }
    value.remove_prefix(length);
  }
  return true;
}

void append_escaped(std::string& line, char byte) {
  switch (byte) {
    case '"':
    case '\\':
      line += '\\';
      line += byte;
      return;
    case '\n':
      line += "\\n";
      return;
    case '\r':
      line += "\\r";
      return;
    case '\t':
      line += "\\t";
      return;
    default:
      break;
  }
  line += "\\u00";
  boost::algorithm::hex_lower(&byte, &byte + 1, std::back_inserter(line));
}

}  // namespace

bool is_bare_in_logfmt(std::string_view value) {
  if (value.size() < 8) {
    return !value.empty() && (std::ranges::all_of(value, bare) || all_characters_bare(value));
  }
  bool all = true;
  std::uint64_t eight = 0;
  for (std::size_t at = 0; at + 8 < value.size(); at += 8) {
    std::memcpy(&eight, value.data() + at, 8);
    all = all && all_bare(eight);
  }
  std::memcpy(&eight, value.data() + value.size() - 8,
              8);  // the last eight bytes; some were checked already
  return (all && all_bare(eight)) || all_characters_bare(value);
}

void append_logfmt_value(std::string& line, std::string_view value) {
  if (is_bare_in_logfmt(value)) {
    line += value;
    return;
  }
  line += '"';
  while (!value.empty()) {
    const std::size_t length = printable_utf8_length(value);
    if (length > 0 && value.front() != '"' && value.front() != '\\') {
      line += value.substr(0, length);
    } else {
      append_escaped(line, value.front());
    }
    value.remove_prefix(std::max<std::size_t>(length, 1));
  }
  line += '"';
}

}  // namespace kv::wire
