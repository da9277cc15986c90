#include "tools/logs/files/log_lines.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>
#include <vector>

#include "common/os/process/descriptor.h"
#include "common/wire/text_encoding.h"

namespace kv::logs {
namespace {

using wire::timestamp_bytes;

constexpr std::size_t read_chunk_bytes = std::size_t{1024} * 1024;
/// The most bytes that may come before a line's timestamp, such as the file name that grep adds.
constexpr std::size_t prefix_bytes_max = 256;

/// Recognizes gzip, zstd, xz and bzip2 by their first bytes.
bool is_compressed(std::string_view chunk) {
  return chunk.starts_with("\x1f\x8b") || chunk.starts_with("\x28\xb5\x2f\xfd") ||
         chunk.starts_with("\xfd\x37zXZ") || chunk.starts_with("BZh");
}

/// Splits text that arrives in chunks into lines. Only a line that spans two chunks is copied.
class LineSplitter {
 public:
  LineSplitter(const std::function<void(std::string_view)>& take, FileTally& tally)
      : take_(take), tally_(tally) {}

  void add(std::string_view chunk) {
    if (line_end_ == '\0') {
      const bool old_mac = chunk.find('\n') == chunk.npos && chunk.find('\r') != chunk.npos;
      line_end_ = old_mac ? '\r' : '\n';
    }
    while (!chunk.empty()) {
      const std::size_t at = chunk.find(line_end_);
      const std::string_view part = chunk.substr(0, at);
      chunk.remove_prefix(std::min(part.size() + 1, chunk.size()));
      if (at != chunk.npos && rest_.empty() && !overlong_) {
        emit(part);
        continue;
      }
      keep(part);
      if (at != chunk.npos) {
        finish();
      }
    }
  }

  /// Passes on a last line that has no line end. Call this after the last chunk.
  void end() {
    tally_.unfinished = !rest_.empty();
    if (!rest_.empty() || overlong_) {
      finish();
    }
  }

 private:
  void keep(std::string_view part) {
    overlong_ = overlong_ || rest_.size() + part.size() > line_bytes_max;
    overlong_ ? rest_.clear() : void(rest_.append(part));
  }

  void finish() {
    overlong_ ? void(++tally_.overlong) : emit(rest_);
    overlong_ = false;
    rest_.clear();
  }

  void emit(std::string_view line) {
    ++tally_.lines;
    take_(line.ends_with('\r') ? line.substr(0, line.size() - 1) : line);
  }

  const std::function<void(std::string_view)>& take_;
  FileTally& tally_;
  char line_end_ = '\0';  // '\0' until the first chunk shows the kind of line end
  std::string rest_;      // an incomplete line
  bool overlong_ = false;
};

}  // namespace

Result<> probe_file(const std::string& path) {
  const host::Descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  char first[8];
  const ssize_t got = file.open() ? ::read(file.number(), first, sizeof first) : -1;
  if (got < 0) {
    return Error{path + ": " + std::strerror(errno)};
  }
  if (is_compressed({first, static_cast<std::size_t>(got)})) {
    return Error{path + " is compressed, and was not read: unpack it first"};
  }
  return {};
}

Result<> read_lines(const std::string& path, const std::function<void(std::string_view)>& take,
                    FileTally& tally) {
  const host::Descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!file.open()) {
    return Error{path + ": " + std::strerror(errno)};
  }
  ::posix_fadvise(file.number(), 0, 0, POSIX_FADV_SEQUENTIAL);
  std::vector<char> buffer(read_chunk_bytes);
  wire::TextDecoder decoder;
  LineSplitter lines{take, tally};
  tally.unfinished = false;
  bool first = true;
  while (const ssize_t got = ::read(file.number(), buffer.data(), buffer.size())) {
    if (got < 0 && errno != EINTR) {
      return Error{path + ": " + std::strerror(errno)};
    }
    if (got > 0) {
      const std::string_view chunk{buffer.data(), static_cast<std::size_t>(got)};
      if (std::exchange(first, false) && is_compressed(chunk)) {
        return Error{path + ": the file is compressed: unpack it first"};
      }
      lines.add(decoder.decode(chunk));
    }
  }
  lines.end();
  return {};
}

Result<> read_timed_lines(const std::vector<std::string>& files,
                          const std::function<void(std::int64_t, std::string_view)>& take) {
  TimeReader time;
  FileTally unused;
  const auto take_timed = [&](std::string_view line) {
    line = from_time(line);
    if (const auto at = time.read(line)) {
      take(*at, line);
    }
  };
  for (const std::string& file : files) {
    if (Result<> read = read_lines(file, take_timed, unused); !read) {
      return read;
    }
  }
  return {};
}

std::string_view from_time(std::string_view line) {
  const auto has_time_at = [line](std::size_t at) {
    return line[at + 4] == '-' && line[at + 10] == 'T' && line[at + 19] == '.' &&
           line[at + timestamp_bytes - 1] == 'Z';
  };
  for (std::size_t at = 0; at + timestamp_bytes <= line.size() && at <= prefix_bytes_max; ++at) {
    if (has_time_at(at)) {
      return line.substr(at);
    }
  }
  return line;
}

std::size_t next_line_in(std::string_view line) {
  constexpr std::string_view context = " phase=";
  const std::size_t first = line.find(context);
  const std::size_t second = first == line.npos ? first : line.find(context, first + 1);
  const std::size_t level = second == line.npos ? 0 : line.rfind(' ', second - 1);
  if (level < timestamp_bytes || !TimeReader{}.read(line.substr(level - timestamp_bytes))) {
    return 0;
  }
  const std::size_t begin = level - timestamp_bytes;
  const bool quoted = std::ranges::count(line.substr(0, begin), '"') % 2 == 1 &&
                      line.find('"', second) != line.npos;
  return quoted ? 0 : begin;
}

std::string_view fields_of(std::string_view line) {
  take_item(line, ' ');
  take_item(line, ' ');
  return line;
}

std::uint64_t number_in(std::string_view fields, std::string_view name) {
  return number_of(find_field(fields, name).value_or("")).value_or(0);
}

/// Finds the field by a text search for `name`, such as `"id"`, without parsing the JSON. `name`
/// includes its double quotes, and JSON writes a quote inside a string as \". So the search skips a
/// value that merely mentions the name. A value that equals the name is followed by no colon.
std::string_view json_behind(std::string_view line, std::string_view name) {
  const auto skip_spaces = [&line] {
    line.remove_prefix(std::min(line.find_first_not_of(' '), line.size()));
  };
  for (std::size_t at = line.find(name); at != std::string_view::npos; at = line.find(name)) {
    line.remove_prefix(at + name.size());
    skip_spaces();
    if (line.starts_with(':')) {
      line.remove_prefix(1);
      skip_spaces();
      return line;
    }
  }
  return {};
}

std::string_view json_text_in(std::string_view line, std::string_view name) {
  line = json_behind(line, name);
  return line.starts_with('"') ? line.substr(1, line.find('"', 1) - 1) : "";
}

}  // namespace kv::logs
