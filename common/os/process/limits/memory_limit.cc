#include "common/os/process/limits/memory_limit.h"

#include <pthread.h>
#include <sys/mman.h>
#include <sys/resource.h>

#include <algorithm>
#include <fstream>

#include "common/os/process/limits/cgroups.h"

namespace kv::host {

std::uint64_t usable_memory_bytes(std::size_t threads) {
  rlimit addresses{};
  if (::getrlimit(RLIMIT_AS, &addresses) != 0 || addresses.rlim_cur == RLIM_INFINITY) {
    return cgroup_memory_bytes();
  }
  const auto stacks = std::min<std::uint64_t>(threads * thread_stack_bytes(), addresses.rlim_cur);
  return std::min(cgroup_memory_bytes(), addresses.rlim_cur - stacks);
}

std::uint64_t cgroup_memory_bytes(const std::filesystem::path& root) {
  std::uint64_t lowest = no_memory_limit;
  for (const std::filesystem::path& folder : cgroup_folders("memory", root)) {
    // Beyond memory.high, the kernel nearly stops a process that can't swap. Without a limit,
    // version 2 says "max", and version 1 gives a huge number.
    for (const char* name : {"memory.max", "memory.high", "memory.limit_in_bytes"}) {
      if (std::uint64_t bytes = 0; std::ifstream{folder / name} >> bytes) {
        lowest = std::min(lowest, bytes);
      }
    }
  }
  return lowest;
}

std::size_t mappable_bytes(std::size_t wanted) {
  constexpr std::size_t step_bytes = 2 * 1024 * 1024;
  for (std::size_t bytes = wanted; bytes > 0; bytes -= std::min(bytes, step_bytes)) {
    void* const space = ::mmap(nullptr, bytes, PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (space != MAP_FAILED) {
      ::munmap(space, bytes);
      return bytes;
    }
  }
  return 0;
}

std::size_t thread_stack_bytes() {
  std::size_t bytes = 0;
  if (pthread_attr_t usual; ::pthread_attr_init(&usual) == 0) {
    ::pthread_attr_getstacksize(&usual, &bytes);
    ::pthread_attr_destroy(&usual);
  }
  return bytes;
}

}  // namespace kv::host
