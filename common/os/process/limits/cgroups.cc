#include "common/os/process/limits/cgroups.h"

#include <charconv>
#include <fstream>
#include <iterator>
#include <sstream>

namespace kv::host {
namespace {

bool has_controller(const std::string& list, const std::string& controller) {
  return ("," + list + ",").contains("," + controller + ",");
}

/// A line of the file is ID:CONTROLLERS:PATH. In version 2 it names no controllers.
std::filesystem::path own_cgroup(const std::string& controller, const std::filesystem::path& root,
                                 bool is_version_2) {
  std::ifstream file{root / "proc/self/cgroup"};
  std::string id;
  std::string controllers;
  std::string path;
  while (std::getline(file, id, ':') && std::getline(file, controllers, ':') &&
         std::getline(file, path)) {
    if (is_version_2 ? controllers.empty() : has_controller(controllers, controller)) {
      return path;
    }
  }
  return {};
}

/// mountinfo writes a blank, a tab, a line end or a backslash as three octal digits: `\134`.
std::string unescaped(std::string path) {
  for (std::size_t at = path.find('\\'); at != path.npos; at = path.find('\\', at + 1)) {
    unsigned byte = 0;
    const char* const digits = path.data() + at + 1;
    if (at + 3 < path.size() && std::from_chars(digits, digits + 3, byte, 8).ptr == digits + 3) {
      path.replace(at, 4, 1, static_cast<char>(byte));
    }
  }
  return path;
}

/// The line is ID PARENT DEVICE TOP FOLDER … TYPE SOURCE OPTIONS. FOLDER shows the cgroups from TOP
/// down. In a container, TOP is often the container's own cgroup.
std::vector<std::filesystem::path> folders_in_mount(const std::string& controller,
                                                    const std::filesystem::path& root,
                                                    const std::string& line) {
  std::istringstream text{line};
  const std::vector<std::string> words{std::istream_iterator<std::string>{text}, {}};
  const std::string type = words.size() >= 8 ? words[words.size() - 3] : "";
  if (type != "cgroup2" && (type != "cgroup" || !has_controller(words.back(), controller))) {
    return {};
  }
  std::vector<std::filesystem::path> folders{root / unescaped(words[4]).substr(1)};
  const std::filesystem::path own = own_cgroup(controller, root, type == "cgroup2");
  for (const auto& name : own.lexically_relative(unescaped(words[3]))) {
    if (name == "..") {
      return {};  // this mount shows the cgroups of others
    }
    folders.push_back(folders.back() / name);
  }
  return folders;
}

}  // namespace

std::vector<std::filesystem::path> cgroup_folders(const std::string& controller,
                                                  const std::filesystem::path& root) {
  std::vector<std::filesystem::path> folders;
  std::ifstream mounts{root / "proc/self/mountinfo"};
  for (std::string line; std::getline(mounts, line);) {
    const std::vector<std::filesystem::path> more = folders_in_mount(controller, root, line);
    folders.append_range(more);
  }
  return folders;
}

}  // namespace kv::host
