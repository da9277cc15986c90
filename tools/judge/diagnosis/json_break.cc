#include "tools/judge/diagnosis/json_break.h"

#include <fmt/format.h>

#include <algorithm>

#include "tools/judge/excerpt.h"
#include "tools/maelstrom/message.h"

namespace kv::judge {
namespace {

constexpr std::size_t bytes_around_break = 48;

bool begins_a_character(char byte) {
  return (static_cast<unsigned char>(byte) & 0xc0U) != 0x80U;
}

/// Explains a JSON syntax error in words. `rest` is the text from the position of the error on.
std::string cause_of_break(const boost::system::error_code& failure, std::string_view rest) {
  using boost::json::error;
  if (failure == error::extra_data) {
    return rest.starts_with('{') ? "a second message begins. Print each message and its newline in "
                                   "one call, under a lock"
                                 : "more text follows the message";
  }
  if (rest.empty()) {
    return "the line ends too early. A message must be on a single line";
  }
  if (failure == error::too_deep) {
    return fmt::format("objects and arrays are nested more than {} levels deep",
                       maelstrom::json_depth_max);
  }
  for (const std::string_view word : {"NaN", "Infinity", "None", "True", "False", "undefined"}) {
    if (rest.starts_with(word)) {
      return fmt::format("{} is not a valid JSON value", word);
    }
  }
  return utf8_length(rest) == 0             ? "this byte is not UTF-8"
         : printable_utf8_length(rest) == 0 ? "a control character must be escaped"
                                            : "JSON does not allow this text here";
}

}  // namespace

std::string json_break_text(std::string_view line) {
  const std::size_t begin =
      line.starts_with(maelstrom::byte_order_mark) ? maelstrom::byte_order_mark.size() : 0;
  boost::json::parse_options options;
  options.max_depth = maelstrom::json_depth_max;
  boost::json::parser parser{{}, options};
  boost::system::error_code failure;
  std::size_t at = begin + parser.write(line.data() + begin, line.size() - begin, failure);
  const std::size_t first = line.find_first_not_of(" \t\r", begin);
  if (!failure || first == std::string_view::npos) {
    return {};
  }
  at = failure == boost::json::error::incomplete ? line.size() : std::min(at, line.size());
  std::string cause = cause_of_break(failure, line.substr(at));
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
