#include "tools/judge/diagnosis/json_break.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/checker/json_break.h"
#include "tools/judge/excerpt.h"
#include "tools/maelstrom/message.h"

namespace kv::judge {
namespace {

constexpr std::size_t bytes_around_break = 48;

bool begins_a_character(char byte) {
  return (static_cast<unsigned char>(byte) & 0xc0U) != 0x80U;
}

}  // namespace

std::string json_break_text(std::string_view line) {
  const std::size_t begin =
      line.starts_with(maelstrom::byte_order_mark) ? maelstrom::byte_order_mark.size() : 0;
  const auto found =
      checker::json_break_in(line.substr(begin), "message", maelstrom::json_depth_max);
  const std::size_t first = line.find_first_not_of(" \t\r", begin);
  if (!found || first == std::string_view::npos) {
    return {};
  }
  std::size_t at = begin + found->offset;
  std::string cause = found->cause;
  if (line[first] != '{') {
    at = first;  // the parser would take the date of a log line for a number, and fail later
    cause = "a message must begin with {";
  }
  std::size_t from = at - std::min(at, bytes_around_break);
  while (from < at && !begins_a_character(line[from])) {
    ++from;
  }
  const std::string before = (from > 0 ? "..." : "") + excerpt_of(line.substr(from, at - from));
  const auto column = static_cast<std::size_t>(std::ranges::count_if(before, begins_a_character));
  return fmt::format("\nThe JSON breaks at byte {}: {}.\n    {}{}\n    {}^", at + 1, cause, before,
                     excerpt_of(line.substr(at), bytes_around_break), std::string(column, ' '));
}

}  // namespace kv::judge
