#include "common/checker/json_break.h"

#include <fmt/format.h>

#include <algorithm>

#include <boost/json/parser.hpp>

#include "common/core/utf8.h"

namespace kv::checker {
namespace {

/// Explains a wrong text in words. `before` and `rest` are the line's parts around the error.
std::string cause_of_wrong_text(std::string_view before, std::string_view rest) {
  for (const std::string_view word : {"NaN", "Infinity", "None", "True", "False", "undefined"}) {
    if (rest.starts_with(word)) {
      return fmt::format("{} is not a valid JSON value", word);
    }
  }
  if (before.substr(0, before.find_last_not_of(" \t") + 1).ends_with(',') &&
      (rest.starts_with('}') || rest.starts_with(']'))) {
    return fmt::format("JSON allows no trailing comma before {}", rest.front());
  }
  return utf8_length(rest) == 0             ? "this byte is not UTF-8"
         : printable_utf8_length(rest) == 0 ? "a control character must be escaped"
         : rest.starts_with('\'')           ? "JSON has double quotes"
                                            : "JSON does not allow this text here";
}

}  // namespace

std::optional<JsonBreak> json_break_in(std::string_view line, std::string_view noun,
                                       std::size_t depth_max) {
  using boost::json::error;
  boost::json::parse_options options;
  options.max_depth = depth_max;
  boost::json::parser parser{{}, options};
  boost::system::error_code failure;
  const std::size_t at = std::min(parser.write(line.data(), line.size(), failure), line.size());
  const std::string_view rest = line.substr(at);
  if (!failure) {
    return std::nullopt;
  }
  if (failure == error::incomplete || rest.empty()) {
    return JsonBreak{
        line.size(),
        fmt::format("the line ends too early. Each {} must be on a single line", noun)};
  }
  if (failure == error::extra_data) {
    return JsonBreak{at, rest.starts_with('{')
                             ? fmt::format("a second {0} begins. Print each {0} and its newline in "
                                           "one call, under a lock",
                                           noun)
                             : fmt::format("more text follows the {}", noun)};
  }
  return JsonBreak{
      at, failure == error::too_deep
              ? fmt::format("objects and arrays are nested more than {} levels deep", depth_max)
              : cause_of_wrong_text(line.substr(0, at), rest)};
}

}  // namespace kv::checker
