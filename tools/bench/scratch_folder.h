// The folder in which a benchmark writes, so that it touches no file of the user.
#pragma once

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>

#include "tools/bench/give_up.h"

namespace kv::load {

inline constexpr const char* scratch_folder_help =
    "a folder on the disk to measure; the benchmark works in a new subfolder, and removes that";

/// A new subfolder, which the destructor removes. Make it static, so that give_up() removes it too.
class ScratchFolder {
 public:
  /// It creates `parent` if that is missing. It gives up if it can't make the subfolder.
  ScratchFolder(const std::filesystem::path& parent, const std::string& program)
      : path_(parent / (program + "-XXXXXX")) {
    std::error_code failure;
    std::filesystem::create_directories(parent, failure);
    if (!failure && ::mkdtemp(path_.data()) == nullptr) {
      failure = {errno, std::generic_category()};
    }
    must(failure, ("cannot make a folder in " + parent.string()).c_str());
  }
  ScratchFolder(const ScratchFolder&) = delete;
  ScratchFolder& operator=(const ScratchFolder&) = delete;
  ~ScratchFolder() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }

  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

}  // namespace kv::load
