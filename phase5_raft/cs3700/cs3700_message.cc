#include "phase5_raft/cs3700/cs3700_message.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <charconv>

#include <boost/algorithm/hex.hpp>
#include <boost/json.hpp>
#include <boost/locale/encoding_utf.hpp>

namespace kv::raft {
namespace {

std::optional<Bytes> from_hex(const std::string& text) {
  try {
    return boost::algorithm::unhex(text);
  } catch (const boost::algorithm::hex_decode_error&) {
    return std::nullopt;
  }
}

/// The field if it is a string, else empty.
std::string text_of(const boost::json::object& object, std::string_view name) {
  const boost::json::value* value = object.if_contains(name);
  return value != nullptr && value->is_string() ? std::string{value->get_string()} : std::string{};
}

/// JSON can have any character; we only send ASCII.
std::string ascii(const std::string& json) {
  std::string text;
  for (const unsigned unit : boost::locale::conv::utf_to_utf<char16_t>(json)) {
    text += unit < 0x80 ? std::string{static_cast<char>(unit)} : fmt::format("\\u{:04x}", unit);
  }
  return text;
}

}  // namespace

std::optional<Cs3700Message> parse_cs3700(std::string_view datagram) {
  boost::system::error_code error;
  const boost::json::value parsed = boost::json::parse({datagram.data(), datagram.size()}, error);
  if (error || !parsed.is_object()) {
    return std::nullopt;
  }
  const boost::json::object& object = parsed.get_object();
  Cs3700Message message{.src = text_of(object, "src"),
                        .dst = text_of(object, "dst"),
                        .leader = text_of(object, "leader"),
                        .type = text_of(object, "type"),
                        .mid = text_of(object, "MID"),
                        .key = text_of(object, "key"),
                        .value = text_of(object, "value")};
  const auto data = from_hex(text_of(object, "data"));
  if (message.src.empty() || message.type.empty() || !data) {
    return std::nullopt;
  }
  message.data = *data;
  return message;
}

std::string format_cs3700(const Cs3700Message& message) {
  boost::json::object object{{"src", message.src},
                             {"dst", message.dst},
                             {"leader", message.leader},
                             {"type", message.type}};
  const auto add = [&object](std::string_view name, const std::string& value) {
    if (!value.empty()) {
      object[name] = value;
    }
  };
  add("MID", message.mid);
  add("key", message.key);
  add("data", boost::algorithm::hex_lower(message.data));
  // The answer to a get has a value, even an empty one. For a put it does no harm.
  if (message.type == "ok" || message.type == "put") {
    object["value"] = message.value;
  }
  return ascii(boost::json::serialize(object));
}

bool is_cs3700_replica(std::string_view name) {
  const auto is_digit = [](unsigned char each) { return std::isxdigit(each) != 0; };
  return name.size() == 4 && name != cs3700_everyone && std::ranges::all_of(name, is_digit);
}

NodeId node_of(std::string_view name) {
  std::uint32_t number = 0;
  std::from_chars(name.data(), name.data() + name.size(), number, 16);
  return {number + 1};
}

}  // namespace kv::raft
