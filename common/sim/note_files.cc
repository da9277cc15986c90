#include "common/sim/note_files.h"

#include <fmt/chrono.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <iterator>
#include <system_error>

namespace kv::sim {
void append_virtual_time(std::string& line, Instant at) {
  constexpr std::time_t year_2000 = 946'684'800;
  const auto us = at.time_since_epoch().count();
  fmt::format_to(std::back_inserter(line), "{:%FT%T}.{:06}Z",
                 fmt::gmtime(year_2000 + us / 1'000'000), us % 1'000'000);
}

NoteFiles::NoteFiles(const std::string& folder, std::string_view context, std::uint32_t nodes)
    : context_(context), nodes_(nodes) {
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  for (std::uint32_t node = 0; node <= nodes && !error; ++node) {
    const std::string name = node == 0 ? "clients" : "node-" + std::to_string(node);
    const std::string path = std::string{folder}.append("/").append(name).append(".log");
    files_.at(node).reset(std::fopen(path.c_str(), "w"));
    if (files_.at(node)) {
      // Line buffering, so that no line is lost when a check() fails.
      std::setvbuf(files_.at(node).get(), nullptr, _IOLBF, 1 << 16);
    }
  }
}

bool NoteFiles::good() const {
  return std::all_of(files_.begin(), files_.begin() + nodes_ + 1,
                     [](const auto& file) { return file && std::ferror(file.get()) == 0; });
}

void NoteFiles::line(Instant at, NodeId node, Level level, std::string_view fields) {
  line_.clear();
  append_virtual_time(line_, at);
  line_.append(1, ' ').append(name_of(level)).append(1, ' ');
  if (!context_.empty()) {
    line_.append(context_).append(1, ' ');
  }
  if (node.value != 0) {
    line_.append("node=").append(std::to_string(node.value)).append(1, ' ');
  }
  line_.append(fields).append(1, '\n');
  if (std::FILE* file = files_.at(node.value).get()) {
    std::fwrite(line_.data(), 1, line_.size(), file);
  }
}

}  // namespace kv::sim
