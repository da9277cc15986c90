#include "tools/judge/diagnosis/error_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

namespace kv::judge {
namespace {

constexpr std::string_view emptied_note = "quintet judge: this file grew beyond ";
/// ErrorFile remembers this many of the bytes that it read last. If the file no longer has them at
/// the same offset, the program has truncated it.
constexpr std::size_t last_read_bytes_max = 64;

}  // namespace

std::uint64_t ErrorFile::file_bytes() const {
  std::error_code failure;
  const std::uint64_t bytes = std::filesystem::file_size(path_, failure);
  return failure ? 0 : bytes;
}

/// Reads `count` bytes at the offset `from`, or fewer if the file ends before.
std::string ErrorFile::bytes_at(std::uint64_t from, std::size_t count) const {
  std::ifstream file{path_, std::ios::binary};
  file.seekg(static_cast<std::streamoff>(from));
  std::string bytes(count, '\0');
  file.read(bytes.data(), static_cast<std::streamsize>(count));
  bytes.resize(static_cast<std::size_t>(file.gcount()));
  return bytes;
}

void ErrorFile::watch() {
  const std::uint64_t bytes = file_bytes();
  if (bytes >= bytes_read_ && bytes < bytes_read_ + chunk_bytes_max) {
    return;
  }
  follow_truncation();
  search(bytes_at(bytes_read_, chunk_bytes_max), chunk_lines_max);
  if (bytes > bytes_max_) {
    empty();
  }
}

/// Searches the lines of `bytes` for stack traces. `bytes` must begin at the offset bytes_read_ of
/// the file.
void ErrorFile::search(std::string_view bytes, std::uint64_t lines_max) {
  std::string_view rest = bytes;
  for (std::uint64_t line = 0; line < lines_max && !rest.empty(); ++line) {
    const std::size_t length = std::min(rest.find('\n'), rest.size());
    partial_.append(rest.substr(0, std::min(length, line_bytes_max - partial_.size())));
    if (length < rest.size()) {
      ++lines_;
      if (!partial_.starts_with(emptied_note)) {
        traces_.read(partial_, lines_);
      }
      partial_.clear();
    }
    rest.remove_prefix(std::min(length + 1, rest.size()));
  }
  bytes.remove_suffix(rest.size());
  bytes_read_ += bytes.size();
  if (!bytes.empty()) {
    last_read_ = bytes.substr(bytes.size() - std::min(bytes.size(), last_read_bytes_max));
  }
}

void ErrorFile::skip_to(std::uint64_t offset) {
  if (offset > bytes_read_) {
    bytes_read_ = offset;
    last_read_.clear();
    partial_.clear();
    traces_.restart();
  }
}

void ErrorFile::rewind() {
  bytes_read_ = 0;
  lines_emptied_ = lines_;
  last_read_.clear();
  partial_.clear();
}

/// Reads the file from its beginning again if the program has truncated it. That happens when a
/// program opens /dev/stderr for writing.
void ErrorFile::follow_truncation() {
  if (bytes_at(bytes_read_ - last_read_.size(), last_read_.size()) != last_read_) {
    rewind();
  }
}

/// Empties the file, and searches its last part for traces. Output that the program writes between
/// our read and our truncation is lost. To keep that time short, the slow search comes after the
/// truncation.
void ErrorFile::empty() {
  const std::uint64_t bytes = file_bytes();
  skip_to(bytes - std::min<std::uint64_t>(bytes, tail_bytes_max));
  const std::string tail = bytes_at(bytes_read_, 2 * tail_bytes_max);
  // The program writes in append mode, so its output continues at the file's new end. If the
  // truncation fails, watch() tries again.
  std::error_code failure;
  if (std::filesystem::resize_file(path_, 0, failure); !failure) {
    std::ofstream{path_, std::ios::app} << emptied_note << (bytes_max_ >> 20)
                                        << " MiB, and was emptied\n";
  }
  search(tail);
  if (!failure) {
    rewind();
  }
}

/// Reads the rest of the file, but searches only about the last `searched_bytes_max` bytes. In the
/// bytes before them, it only counts the lines.
void ErrorFile::read_to_end(std::uint64_t searched_bytes_max) {
  follow_truncation();
  for (const std::uint64_t end = file_bytes(); bytes_read_ < end;) {
    const std::string chunk = bytes_at(bytes_read_, chunk_bytes_max);
    if (chunk.empty()) {
      break;
    }
    if (bytes_read_ + chunk.size() + searched_bytes_max > end) {
      search(chunk);
    } else {
      lines_ += static_cast<std::uint64_t>(std::ranges::count(chunk, '\n'));
      skip_to(bytes_read_ + chunk.size());
    }
  }
  if (!partial_.empty()) {
    traces_.read(std::exchange(partial_, {}), lines_ + 1);
  }
}

void ErrorFile::restart() {
  read_to_end(tail_bytes_max);
  traces_.restart();
}

std::string ErrorFile::location_text(const StackTrace& trace) const {
  if (trace.line > lines_emptied_) {
    return fmt::format("in line {} of {}", trace.line - lines_emptied_, path_);
  }
  std::ofstream file{path_, std::ios::app};
  file << "\nquintet judge: this trace is from before this file was emptied:\n"
       << trace.text << std::flush;
  return (file ? "near the end of " : "in the emptied part of ") + path_;
}

std::string ErrorFile::traces_text(std::string_view node, std::set<std::string>& reported) {
  read_to_end(2 * bytes_max_);
  std::string text;
  for (const StackTrace* const trace : {traces_.first(), traces_.last()}) {
    if (trace == nullptr || !reported.insert(trace->reason + trace->location).second) {
      continue;
    }
    text += fmt::format("\n{} has {}. The trace is {}{}{}{}{}", node,
                        trace->ends_a_thread ? "lost a thread" : "printed an error",
                        location_text(*trace), trace->reason.empty() ? "" : ": ", trace->reason,
                        trace->location.empty() ? "" : "\n    ", trace->location);
  }
  return text;
}

std::string ErrorFile::last_words_text() const {
  const std::string words = traces_.last_words();
  return !words.empty() ? fmt::format("\nIts standard error, {}, ends with: {}", path_, words)
         : traces_.last() == nullptr
             ? fmt::format("\nIts standard error, {}, shows no reason.", path_)
             : "";
}

}  // namespace kv::judge
