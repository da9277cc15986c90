#include "tools/judge/diagnosis/error_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

namespace kv::judge {
namespace {

/// Read in such pieces, the file never holds up the messages for long.
constexpr std::size_t error_piece_bytes = std::size_t{64} * 1024;

}  // namespace

void ErrorFile::watch() {
  std::error_code failure;
  const std::uint64_t bytes = std::filesystem::file_size(path_, failure);
  if (failure || bytes < bytes_read_ + error_piece_bytes) {
    return;
  }
  read_on();
  if (bytes_read_ <= bytes_max_) {
    return;
  }
  // The program appends, so it goes on at the new end. If this fails, the next call tries again.
  if (std::filesystem::resize_file(path_, 0, failure); !failure) {
    std::ofstream{path_, std::ios::app} << "quintet judge: this file grew beyond "
                                        << (bytes_max_ >> 20) << " MiB, and was emptied\n";
    bytes_read_ = 0;
    lines_emptied_ = lines_;
    partial_.clear();
  }
}

/// It stops after `bytes_max_`, because the program may write faster than this reads.
void ErrorFile::read_on() {
  std::ifstream file{path_, std::ios::binary};
  file.seekg(static_cast<std::streamoff>(bytes_read_));
  std::string piece(error_piece_bytes, '\0');
  for (const std::uint64_t end = bytes_read_ + 2 * bytes_max_; file && bytes_read_ < end;) {
    file.read(piece.data(), static_cast<std::streamsize>(piece.size()));
    std::string_view rest{piece.data(), static_cast<std::size_t>(file.gcount())};
    bytes_read_ += rest.size();
    while (!rest.empty()) {
      const std::size_t length = std::min(rest.find('\n'), rest.size());
      partial_.append(rest.substr(0, std::min(length, line_bytes_max - partial_.size())));
      if (length < rest.size()) {
        traces_.read(partial_, ++lines_);
        partial_.clear();
      }
      rest.remove_prefix(std::min(length + 1, rest.size()));
    }
  }
}

void ErrorFile::read_to_end() {
  read_on();
  if (!partial_.empty()) {
    traces_.read(std::exchange(partial_, {}), lines_ + 1);
  }
}

void ErrorFile::restart() {
  read_to_end();
  traces_.restart();
}

std::string ErrorFile::place_of(const StackTrace& trace) const {
  if (trace.line > lines_emptied_) {
    return fmt::format("in line {} of {}", trace.line - lines_emptied_, path_);
  }
  std::ofstream file{path_, std::ios::app};
  file << "\nquintet judge: from before this file was emptied:\n" << trace.text << std::flush;
  return (file ? "near the end of " : "in the emptied part of ") + path_;
}

std::string ErrorFile::traces_text(std::string_view node, std::set<std::string>& told) {
  read_to_end();
  std::string text;
  for (const StackTrace* const trace : {traces_.first(), traces_.last()}) {
    if (trace == nullptr || !told.insert(trace->reason + trace->place).second) {
      continue;
    }
    text += fmt::format("\n{} has {}. The trace is {}{}{}{}{}", node,
                        trace->ends_a_thread ? "lost a thread" : "printed an error",
                        place_of(*trace), trace->reason.empty() ? "" : ": ", trace->reason,
                        trace->place.empty() ? "" : "\n    ", trace->place);
  }
  return text;
}

std::string ErrorFile::last_words_text() const {
  const std::string words = traces_.last_words();
  return !words.empty() ? fmt::format("\nIts last words in {}: {}", path_, words)
         : traces_.last() == nullptr
             ? fmt::format("\nIts standard error, {}, has no reason.", path_)
             : "";
}

}  // namespace kv::judge
