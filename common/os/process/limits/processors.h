// How many threads this process can keep busy. In a container, that is often far below the number
// of the machine's cores.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>

namespace kv::host {

/// The processors of this thread's affinity, or the CPU quota if that is less. At least 1.
std::uint32_t usable_processors();

/// The lowest CPU quota of this process's cgroup and its parents, in version 1 or 2. It is in
/// processors, rounded up. Nothing if no quota can be read. `root` has the folders proc and sys.
std::optional<std::uint32_t> cpu_quota(const std::filesystem::path& root = "/");

}  // namespace kv::host
