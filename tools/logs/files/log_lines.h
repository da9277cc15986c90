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
#include "common/wire/logfmt_reader.h"

namespace kv::logs {

using wire::Field;
using wire::find_field;
using wire::next_field;
using wire::number_of;
using wire::text_in;
using wire::TimeReader;
using wire::unquoted;

/// Lines longer than this are skipped, and counted in FileTally::overlong. The limit fits the
/// longest line of a history: two values of 1 MiB, where JSON may need six bytes to escape one
/// byte.
inline constexpr std::size_t line_bytes_max = std::size_t{16} * 1024 * 1024;

struct FileTally {
  std::uint64_t lines = 0;
  std::uint64_t overlong = 0;
  bool unfinished = false;  // the current line is the last one and has no line end
};

/// Passes each line of the file to `take`, without its line end. The view is valid only during that
/// call. A last line without a line end is passed too, but may be truncated. Adds the file's counts
/// to `tally`. Fails if the file can't be read.
Result<> read_lines(const std::string& path, const std::function<void(std::string_view)>& take,
                    FileTally& tally);

/// Tries to read the first bytes of the file, and fails if it is unreadable or compressed. The
/// error message begins with the path.
Result<> probe_file(const std::string& path);

/// Like read_lines(), but reads several files, and passes on only the lines with a timestamp,
/// without the prefix of grep, docker compose or journalctl. Stops at the first unreadable file.
Result<> read_timed_lines(const std::vector<std::string>& files,
                          const std::function<void(std::int64_t, std::string_view)>& take);

/// Returns `line` from its timestamp on, or the whole line if no timestamp is near its beginning.
std::string_view from_time(std::string_view line);

/// A crash can truncate a line, and the restarted program then appends its first line without a
/// line end in between. Returns the offset in `line` at which that second log line begins, or 0 if
/// there is none. A log line inside a quoted value is ignored.
std::size_t next_line_in(std::string_view line);

/// Returns the part of a log line after its timestamp and level.
std::string_view fields_of(std::string_view line);

/// Parses the number of a node or a phase. Returns 0 if `value` is not a number.
inline std::uint32_t small_number_of(std::string_view value) {
  return static_cast<std::uint32_t>(number_of(value).value_or(0));
}

/// Removes the first item from a list such as "1,2,3", with its separator, and returns the item.
inline std::string_view take_item(std::string_view& list, char separator) {
  const std::string_view item = list.substr(0, list.find(separator));
  list.remove_prefix(std::min(item.size() + 1, list.size()));
  return item;
}

/// Returns the value of `name` in `fields`, or 0 if the field is absent or is not a number.
std::uint64_t number_in(std::string_view fields, std::string_view name);

/// Returns the rest of a history's JSON line, beginning with the value of the field `name`. `name`
/// must include its double quotes.
std::string_view json_behind(std::string_view line, std::string_view name);
/// Returns the value of `name` in a JSON line. The value must be a string without escapes.
std::string_view json_text_in(std::string_view line, std::string_view name);

}  // namespace kv::logs
