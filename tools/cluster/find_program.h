// Finds a program as a shell does.
#pragma once

#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <sstream>
#include <string>

#include "common/core/result.h"

namespace kv::tools {

/// A name without a slash is looked for in PATH.
inline Result<std::string> find_program(const std::string& name) {
  const auto can_run = [](const std::string& path) {
    std::error_code unknown;
    return std::filesystem::is_regular_file(path, unknown) && ::access(path.c_str(), X_OK) == 0;
  };
  if (name.contains('/')) {
    return can_run(name) ? Result<std::string>{name} : Error{name + " is no executable file"};
  }
  const char* const path = std::getenv("PATH");
  std::istringstream folders{path == nullptr ? "/usr/bin:/bin" : path};
  for (std::string folder; std::getline(folders, folder, ':');) {
    if (std::string found = std::filesystem::path{folder} / name; can_run(found)) {
      return found;
    }
  }
  return Error{"there is no program '" + name + "' in PATH" +
               (can_run(name) ? ": say ./" + name : "")};
}

}  // namespace kv::tools
