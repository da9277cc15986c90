// Reads logs of any size line by line with limited memory, and parses lines.
//
// Lines may end with LF, CR LF or CR, and the text may be UTF-8 or UTF-16.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"

namespace kv::logs {

/// Longer lines are skipped and counted. A history's longest has two values of 1 MiB, and JSON may
/// need six bytes for one.
inline constexpr std::size_t line_bytes_max = std::size_t{16} * 1024 * 1024;

struct FileTally {
  std::uint64_t bytes = 0;
  std::uint64_t lines = 0;
  std::uint64_t overlong = 0;
  bool unfinished = false;  // the current line is the last one and has no line end
};

/// Passes each line of the file to `take`, without its line end; it is valid during that call. A
/// last line without a line end counts too, but may be truncated. Adds to `tally`. Fails if the
/// file can't be read.
Result<> read_lines(const std::string& path, const std::function<void(std::string_view)>& take,
                    FileTally& tally);

/// Tries to read the first bytes of the file. The error begins with its name.
Result<> probe_file(const std::string& path);
/// Its form in release 0.2.0: the error's text, or nothing.
inline std::string why_unreadable(const std::string& path) {
  const Result<> probed = probe_file(path);
  return probed ? "" : probed.error().message;
}

/// As read_lines(), but removes what grep, docker compose or journalctl add before the time.
Result<> read_log_lines(const std::string& path, const std::function<void(std::string_view)>& take,
                        FileTally& tally);

/// As read_log_lines(), for the lines that have a time. It stops at the first file that fails.
Result<> read_timed_lines(const std::vector<std::string>& files,
                          const std::function<void(std::int64_t, std::string_view)>& take);

/// The part of `line` from its time on; the whole line if it has no time near its beginning.
std::string_view from_time(std::string_view line);

/// Where another line begins within this one, which a crash had cut; 0: nowhere. A quoted value may
/// hold a whole line.
std::size_t next_line_in(std::string_view line);

/// Converts the 27 bytes at the beginning of a line to microseconds since 1970. It remembers the
/// last second, because the next line mostly has the same.
class TimeReader {
 public:
  std::optional<std::int64_t> read(std::string_view line);

 private:
  char second_text_[20] = {};
  std::int64_t second_ = -1;
};

/// What follows the time and the level of a log line.
std::string_view fields_of(std::string_view line);

/// The value of `name` in `fields`, exactly as written (with quotes and escapes). Nothing if there
/// is none. Text inside the quotes of other fields does not count.
std::optional<std::string_view> find_field(std::string_view fields, std::string_view name);

/// Removes the next field from the front of `fields`. False at the end.
struct Field {
  std::string_view name;
  std::string_view value;  // exactly as written
};
inline bool next_field(std::string_view& fields, Field& field);

/// Decodes a value that append_logfmt_value() wrote.
std::string unquoted(std::string_view value);

std::optional<std::uint64_t> number_of(std::string_view value);

/// Removes the first item from a list such as "1,2,3", with its separator, and returns the item.
inline std::string_view take_item(std::string_view& list, char separator) {
  const std::string_view item = list.substr(0, list.find(separator));
  list.remove_prefix(std::min(item.size() + 1, list.size()));
  return item;
}

/// The decoded value of `name` in `fields`. It is empty if there is no such field.
std::string text_in(std::string_view fields, std::string_view name);

/// The value of `name` in `fields`. It is 0 if there is no such field, or if it is no number.
std::uint64_t number_in(std::string_view fields, std::string_view name);

/// The rest of a history's line, from the value of `name` on. `name` has its quotes.
std::string_view json_behind(std::string_view line, std::string_view name);
/// That value, if it is a text without escapes.
std::string_view json_text_in(std::string_view line, std::string_view name);

// Names and values are short, so this loop is faster than a call to memchr().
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

}  // namespace kv::logs
