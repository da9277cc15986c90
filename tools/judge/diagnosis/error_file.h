// The file with a node's standard error. It keeps that file short, and tells what it says about a
// crash or a lost thread.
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
  /// Of a longer line, only the beginning is searched.
  static constexpr std::size_t line_bytes_max = 4096;
  // One watch() searches so much, because the messages wait meanwhile.
  static constexpr std::size_t piece_bytes_max = std::size_t{64} * 1024;
  static constexpr std::uint64_t piece_lines_max = 1000;
  /// If the program writes faster, only so much of the end is searched before the file is emptied,
  /// and before a restart.
  static constexpr std::size_t tail_bytes_max = 2 * piece_bytes_max;

  ErrorFile() = default;
  /// The node appends to `path`. Above `bytes_max`, the file is emptied.
  ErrorFile(std::string path, std::uint64_t bytes_max)
      : path_(std::move(path)), bytes_max_(bytes_max) {}

  const std::string& path() const { return path_; }

  /// Call it often.
  void watch();
  /// Before each start of the node.
  void restart();

  /// For the end of the run: the node's first and last stack trace, each line after a line end. It
  /// skips the reasons in `told`, and adds the others. If a trace went when the file was emptied,
  /// the file gets it back.
  std::string traces_text(std::string_view node, std::set<std::string>& told);
  /// After traces_text(): the last line that belongs to no trace, after a line end.
  std::string last_words_text() const;

 private:
  std::uint64_t file_bytes() const;
  std::string bytes_at(std::uint64_t from, std::size_t count) const;
  void search(std::string_view bytes, std::uint64_t lines_max = UINT64_MAX);
  void skip_to(std::uint64_t place);
  void begin_anew();
  void follow_truncation();
  void empty();
  void read_to_end(std::uint64_t searched_bytes_max);
  std::string place_of(const StackTrace& trace) const;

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
