// The program around the library may call chdir() at any time.
#pragma once

#include <filesystem>
#include <string>
#include <system_error>

namespace kv::host {

/// A path that keeps the meaning that `path` has now. An empty one stays empty. It also stays as it
/// is if the process may not reach its own folder from the root, as after `su`.
inline std::string anchored(const std::string& path) {
  std::error_code error;
  const std::filesystem::path here = std::filesystem::current_path(error);
  return path.empty() || !std::filesystem::exists(here, error) ? path : (here / path).string();
}

}  // namespace kv::host
