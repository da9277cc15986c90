#include "tools/judge/orphans.h"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "common/core/number_text.h"

namespace kv::judge {
namespace {

/// /proc/PID/stat has the form "PID (NAME) STATE PARENT …", and the name may contain any character.
pid_t parent_of(const std::filesystem::path& process) {
  std::string text;
  std::getline(std::ifstream{process / "stat"}, text, '\0');
  std::istringstream fields{text.substr(text.rfind(')') + 1)};
  char state = 0;
  pid_t parent = 0;
  fields >> state >> parent;
  return parent;
}

std::vector<pid_t> own_children() {
  std::vector<pid_t> children;
  std::error_code unknown;
  for (const auto& entry : std::filesystem::directory_iterator{"/proc", unknown}) {
    const auto pid = wire::integer_of<pid_t>(entry.path().filename().string());
    if (pid && parent_of(entry.path()) == ::getpid()) {
      children.push_back(*pid);
    }
  }
  return children;
}

}  // namespace

Orphans::Orphans() : inherited_(own_children()) {
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
}

/// The children of a killed process become our children, so the loop repeats until none is left.
Orphans::~Orphans() {
  for (bool any = true; any;) {
    any = false;
    for (const pid_t child : own_children()) {
      if (!std::ranges::contains(inherited_, child) && ::kill(child, SIGKILL) == 0) {
        any = ::waitpid(child, nullptr, 0) == child || any;
      }
    }
  }
  ::prctl(PR_SET_CHILD_SUBREAPER, 0);
}

}  // namespace kv::judge
