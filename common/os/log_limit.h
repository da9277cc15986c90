// Keeps a server's log from filling its volume: it chooses which lines to keep. It is told the
// sizes.
//
// The limit is a tenth of the volume, 1 GiB, or the free space, whichever is least. From that size
// on, only the lines about the server itself are kept, until the file is well below it again:
//
//   event=skips_lines of=all limit_bytes=1073741824 why="the log is full: …"
//   event=skipped_lines of=all count=4711
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace kv::host {

/// Use it from one thread at a time.
class LogLimit {
 public:
  static constexpr std::uint64_t bytes_max = std::uint64_t{1} << 30;
  /// A full log takes so many lines of each event, and then the 128th, the 256th and so on. So no
  /// event that repeats can fill the volume.
  static constexpr std::uint64_t lines_of_event_max = 100;

  struct Space {
    std::uint64_t file_bytes = 0;
    std::uint64_t volume_bytes = UINT64_MAX;  // some file systems report no size
    std::uint64_t free_bytes = UINT64_MAX;
  };

  /// A notice has `after_time` between its time and its fields: " warn phase=1 ".
  explicit LogLimit(std::string after_time) : after_time_{std::move(after_time)} {}

  /// Returns the lines to write instead of `lines`, valid until the next call. Without a `space`,
  /// there is no limit.
  std::string_view choose(std::string_view lines, const std::optional<Space>& space);
  bool is_reached() const { return is_reached_; }

 private:
  bool keeps(std::string_view line);
  void add_notice(std::string_view next_line, std::string_view fields);

  const std::string after_time_;
  bool is_reached_ = false;
  bool is_announced_ = false;
  std::uint64_t skipped_ = 0;
  std::map<std::string, std::uint64_t, std::less<>> lines_by_event_;  // since it was reached
  std::string chosen_;
};

}  // namespace kv::host
