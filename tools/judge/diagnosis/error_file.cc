#include "tools/judge/diagnosis/error_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

namespace kv::judge {
namespace {

constexpr std::string_view emptied_note = "quintet judge: this file grew beyond ";
/// So many bytes tell whether the file is still the one that was read.
constexpr std::size_t last_read_bytes_max = 64;

}  // namespace

std::uint64_t ErrorFile::file_bytes() const {
  std::error_code failure;
  const std::uint64_t bytes = std::filesystem::file_size(path_, failure);
  return failure ? 0 : bytes;
}

/// Fewer at the end of the file.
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
  if (bytes >= bytes_read_ && bytes < bytes_read_ + piece_bytes_max) {
    return;
  }
  follow_truncation();
  search(bytes_at(bytes_read_, piece_bytes_max), piece_lines_max);
  if (bytes > bytes_max_) {
    empty();
  }
}

/// `bytes` are those from bytes_read_ on.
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

void ErrorFile::skip_to(std::uint64_t place) {
  if (place > bytes_read_) {
    bytes_read_ = place;
    last_read_.clear();
    partial_.clear();
    traces_.restart();
  }
}

void ErrorFile::begin_anew() {
  bytes_read_ = 0;
  lines_emptied_ = lines_;
  last_read_.clear();
  partial_.clear();
}

/// A program empties the file if it opens /dev/stderr for writing.
void ErrorFile::follow_truncation() {
  if (bytes_at(bytes_read_ - last_read_.size(), last_read_.size()) != last_read_) {
    begin_anew();
  }
}

/// What the program writes between the read and the truncation is lost, so the search comes last.
void ErrorFile::empty() {
  const std::uint64_t bytes = file_bytes();
  skip_to(bytes - std::min<std::uint64_t>(bytes, tail_bytes_max));
  const std::string tail = bytes_at(bytes_read_, 2 * tail_bytes_max);
  // The program appends, so it goes on at the new end. If this fails, watch() tries again.
  std::error_code failure;
  if (std::filesystem::resize_file(path_, 0, failure); !failure) {
    std::ofstream{path_, std::ios::app} << emptied_note << (bytes_max_ >> 20)
                                        << " MiB, and was emptied\n";
  }
  search(tail);
  if (!failure) {
    begin_anew();
  }
}

/// Of the bytes before the last `searched_bytes_max`, it only counts the lines.
void ErrorFile::read_to_end(std::uint64_t searched_bytes_max) {
  follow_truncation();
  for (const std::uint64_t end = file_bytes(); bytes_read_ < end;) {
    const std::string piece = bytes_at(bytes_read_, piece_bytes_max);
    if (piece.empty()) {
      break;
    }
    if (bytes_read_ + piece.size() + searched_bytes_max > end) {
      search(piece);
    } else {
      lines_ += static_cast<std::uint64_t>(std::ranges::count(piece, '\n'));
      skip_to(bytes_read_ + piece.size());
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

std::string ErrorFile::place_of(const StackTrace& trace) const {
  if (trace.line > lines_emptied_) {
    return fmt::format("in line {} of {}", trace.line - lines_emptied_, path_);
  }
  std::ofstream file{path_, std::ios::app};
  file << "\nquintet judge: from before this file was emptied:\n" << trace.text << std::flush;
  return (file ? "near the end of " : "in the emptied part of ") + path_;
}

std::string ErrorFile::traces_text(std::string_view node, std::set<std::string>& told) {
  read_to_end(2 * bytes_max_);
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
