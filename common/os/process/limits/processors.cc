#include "common/os/process/limits/processors.h"

#include <sched.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <locale>
#include <thread>

#include "common/os/process/limits/cgroups.h"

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

}  // namespace

std::uint32_t usable_processors() {
  return std::clamp(processors_in_affinity(), 1U, cpu_quota().value_or(no_quota));
}

std::optional<std::uint32_t> cpu_quota(const std::filesystem::path& root) {
  std::uint32_t lowest = no_quota;
  for (const std::filesystem::path& folder : cgroup_folders("cpu", root)) {
    lowest = std::min(lowest, quota_in(folder));
  }
  return lowest == no_quota ? std::nullopt : std::optional{lowest};
}

}  // namespace kv::host
