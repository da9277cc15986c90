// Reads a log line's time, and the fields that logfmt.h writes. It takes any bytes, also those of a
// truncated line.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kv::wire {

inline constexpr std::size_t timestamp_bytes = 27;  // 2026-11-20T12:00:00.123456Z

/// Converts the timestamp in the first 27 bytes of a line to microseconds since 1970. The reader
/// caches the last second that it parsed, because the next line usually has the same second.
class TimeReader {
 public:
  std::optional<std::int64_t> read(std::string_view line);

 private:
  char second_text_[20] = {};
  std::int64_t second_ = -1;
};

/// One `name=value` pair of a log line.
struct Field {
  std::string_view name;
  std::string_view value;  // as in the log, with its quotes and escapes
};

/// Removes the next field from the front of `fields`. Returns false if no field is left. Names and
/// values are short, so this loop is faster than a call to memchr().
inline bool next_field(std::string_view& fields, Field& field) {
  const char* at = fields.data();
  const char* const end = at + fields.size();
  while (at != end && *at == ' ') {
    ++at;
  }
  const char* const name = at;
  while (at != end && *at != '=') {
    ++at;
  }
  if (at == end) {
    fields = {};
    return false;
  }
  const char* const value = at + 1;
  field.name = {name, static_cast<std::size_t>(at - name)};
  at = value;
  if (at != end && *at == '"') {
    ++at;
    while (at != end && *at != '"') {
      at += *at == '\\' && at + 1 != end ? 2 : 1;
    }
    at += at != end ? 1 : 0;
  } else {
    while (at != end && *at != ' ') {
      ++at;
    }
  }
  field.value = {value, static_cast<std::size_t>(at - value)};
  fields = {at, static_cast<std::size_t>(end - at)};
  return true;
}

/// Returns the value of `name` in `fields` exactly as written, with quotes and escapes, or nothing
/// if the field is absent. Text inside the quoted values of other fields never matches.
std::optional<std::string_view> find_field(std::string_view fields, std::string_view name);

/// Decodes a value that append_logfmt_value() wrote.
std::string unquoted(std::string_view value);

/// Returns the decoded value of `name` in `fields`, or an empty string if the field is absent.
std::string text_in(std::string_view fields, std::string_view name);

/// Returns nothing unless the value consists of digits.
std::optional<std::uint64_t> number_of(std::string_view value);

}  // namespace kv::wire
