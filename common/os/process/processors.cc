#include "common/os/process/processors.h"

#include <sched.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <iterator>
#include <locale>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

namespace kv::host {
namespace {

constexpr std::uint32_t no_quota = UINT32_MAX;

std::uint32_t processors_in_affinity() {
  std::array<cpu_set_t, 8> sets{};  // for 8,192 processors, the most that Linux supports
  if (::sched_getaffinity(0, sizeof sets, sets.data()) != 0) {
    return std::thread::hardware_concurrency();
  }
  return static_cast<std::uint32_t>(CPU_COUNT_S(sizeof sets, sets.data()));
}

bool has_cpu_controller(const std::string& list) {
  return ("," + list + ",").find(",cpu,") != std::string::npos;
}

/// A line of the file is ID:CONTROLLERS:PATH. In version 2 it names no controllers.
std::filesystem::path own_cgroup(const std::filesystem::path& root, bool is_version_2) {
  std::ifstream file{root / "proc/self/cgroup"};
  std::string id;
  std::string controllers;
  std::string path;
  while (std::getline(file, id, ':') && std::getline(file, controllers, ':') &&
         std::getline(file, path)) {
    if (is_version_2 ? controllers.empty() : has_cpu_controller(controllers)) {
      return path;
    }
  }
  return {};
}

/// Without a quota, version 2 says "max", and version 1 says -1.
std::uint32_t quota_in(const std::filesystem::path& folder) {
  std::int64_t quota_us = 0;
  std::int64_t period_us = 0;
  if (std::ifstream both{folder / "cpu.max"}; both) {
    both.imbue(std::locale::classic());  // in others, a blank can separate thousands
    both >> quota_us >> period_us;
  } else {
    std::ifstream{folder / "cpu.cfs_quota_us"} >> quota_us;
    std::ifstream{folder / "cpu.cfs_period_us"} >> period_us;
  }
  if (quota_us <= 0 || period_us <= 0) {
    return no_quota;
  }
  return static_cast<std::uint32_t>(
      std::min<std::int64_t>((quota_us - 1) / period_us + 1, no_quota));
}

/// The line is ID PARENT DEVICE TOP FOLDER … TYPE SOURCE OPTIONS. FOLDER shows the cgroups from TOP
/// down. In a container, TOP is often the container's own cgroup.
std::uint32_t quota_in_mount(const std::filesystem::path& root, const std::string& line) {
  std::istringstream text{line};
  const std::vector<std::string> words{std::istream_iterator<std::string>{text}, {}};
  const std::string type = words.size() >= 8 ? words[words.size() - 3] : "";
  if (type != "cgroup2" && (type != "cgroup" || !has_cpu_controller(words.back()))) {
    return no_quota;
  }
  std::filesystem::path folder = root / words[4].substr(1);
  std::uint32_t lowest = quota_in(folder);
  for (const auto& name : own_cgroup(root, type == "cgroup2").lexically_relative(words[3])) {
    if (name == "..") {
      return no_quota;  // this mount shows the cgroups of others
    }
    folder /= name;
    lowest = std::min(lowest, quota_in(folder));
  }
  return lowest;
}

}  // namespace

std::uint32_t usable_processors() {
  return std::clamp(processors_in_affinity(), 1U, cpu_quota().value_or(no_quota));
}

std::optional<std::uint32_t> cpu_quota(const std::filesystem::path& root) {
  std::uint32_t lowest = no_quota;
  std::ifstream mounts{root / "proc/self/mountinfo"};
  for (std::string line; std::getline(mounts, line);) {
    lowest = std::min(lowest, quota_in_mount(root, line));
  }
  return lowest == no_quota ? std::nullopt : std::optional{lowest};
}

}  // namespace kv::host
