// Maelstrom's messages: one JSON object a line, with `src`, `dest` and `body`. docs/JUDGE.md has
// those of the workload lin-kv.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <boost/json.hpp>

#include "common/core/result.h"
#include "common/kv/command.h"

namespace kv::maelstrom {

inline constexpr std::size_t json_depth_max = 200;
/// Some runtimes print it before their first line.
inline constexpr std::string_view byte_order_mark = "\xef\xbb\xbf";

struct Message {
  std::string src;
  std::string dest;
  boost::json::object body;
  bool has_id = false;  // beside `body`
  /// The first field beside `body` that Maelstrom's schema refuses, as JSON. Empty if there is
  /// none.
  std::optional<std::string> odd_field{};

  /// Empty if the body has none.
  std::string_view type() const;
  /// Nothing if that field of the body is missing, or is no whole number.
  std::optional<std::int64_t> number(std::string_view field) const;
  /// As datum_text(). Nothing if that field of the body is missing.
  std::optional<std::string> datum(std::string_view field) const;
};

/// An error is worded to follow "the line".
Result<Message> parse_message(std::string_view line);
/// Without a line end.
std::string format_message(const Message& message);

/// The answer of `from`, which may have got the request from another node.
Message reply_to(const Message& request, std::string_view from, boost::json::object body);

/// A key or a value as JSON text: one text for equal values, such as 3 and 3.0, but another for
/// "3".
std::string datum_text(const boost::json::value& value);

/// The command of a `read`, `write` or `cas`, with keys and values as datum_text().
Result<Command> command_of(const Message& request);
/// The body that tells this reply.
boost::json::object body_of(Verb verb, const ReplyView& reply);
/// What an error's code means for a request. Unknown codes mean `unknown`.
Status status_of_error(Verb verb, std::optional<std::int64_t> code);
/// `read`, `write` or `cas`.
std::string_view type_of(Verb verb);

}  // namespace kv::maelstrom
