// Finds the files with the limits that a container or systemd has set for this process.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace kv::host {

/// The folders of this process's cgroup and of its visible parents: in version 2, and in the
/// hierarchy of version 1 that has `controller`, such as "cpu". `root` has the folders proc and
/// sys.
std::vector<std::filesystem::path> cgroup_folders(const std::string& controller,
                                                  const std::filesystem::path& root);

}  // namespace kv::host
