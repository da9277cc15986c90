// Watches the file that receives a node's standard error. ErrorFile keeps that file short, and
// reports the stack traces of a crash or of a thread that has died.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "tools/judge/diagnosis/stack_traces.h"

namespace kv::judge {

class ErrorFile {
 public:
  /// Only this many bytes of each line are searched.
  static constexpr std::size_t line_bytes_max = 4096;
  // One call of watch() searches at most this much, because the judge delivers no messages during
  // the search.
  static constexpr std::size_t chunk_bytes_max = std::size_t{64} * 1024;
  static constexpr std::uint64_t chunk_lines_max = 1000;
  /// If the program writes faster than watch() searches, the search skips ahead. Before the file is
  /// emptied or the node restarts, ErrorFile then searches only this many bytes at the file's end.
  static constexpr std::size_t tail_bytes_max = 2 * chunk_bytes_max;

  ErrorFile() = default;
  /// The node appends to `path`. The file is emptied when it grows beyond `bytes_max`.
  ErrorFile(std::string path, std::uint64_t bytes_max)
      : path_(std::move(path)), bytes_max_(bytes_max) {}

  const std::string& path() const { return path_; }

  /// Searches the next part of the file, and empties the file if it is too long. Call it often.
  void watch();
  /// Call this before each start of the node.
  void restart();

  /// Describes the node's first and last stack trace, for the end of the run. Each line of the
  /// returned text begins with '\n'. Traces whose reasons are in `reported` are skipped, and the
  /// reasons of the others are added to it. If a trace was lost when the file was emptied, it is
  /// appended to the file again.
  std::string traces_text(std::string_view node, std::set<std::string>& reported);
  /// Returns '\n' and a sentence that quotes the file's last line, unless that line belongs to a
  /// trace. Call traces_text() first.
  std::string last_words_text() const;

 private:
  std::uint64_t file_bytes() const;
  std::string bytes_at(std::uint64_t from, std::size_t count) const;
  void search(std::string_view bytes, std::uint64_t lines_max = UINT64_MAX);
  void skip_to(std::uint64_t offset);
  void rewind();
  void follow_truncation();
  void empty();
  void read_to_end(std::uint64_t searched_bytes_max);
  std::string location_text(const StackTrace& trace) const;

  std::string path_;
  std::uint64_t bytes_max_ = 0;
  std::uint64_t bytes_read_ = 0;
  std::string last_read_;  // the bytes just before bytes_read_
  std::string partial_;
  std::uint64_t lines_ = 0;
  std::uint64_t lines_emptied_ = 0;
  StackTraces traces_;
};

}  // namespace kv::judge
