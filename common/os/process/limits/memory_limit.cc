#include "common/os/process/limits/memory_limit.h"

#include <pthread.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>

#include "common/os/process/limits/cgroups.h"

namespace kv::host {
namespace {

struct Sizes {
  std::uint64_t mapped = 0;
  std::uint64_t resident = 0;
  std::uint64_t of_files = 0;  // among the resident bytes
};

/// All are 0 if the file can't be read.
Sizes own_sizes() {
  Sizes pages;
  if (!(std::ifstream{"/proc/self/statm"} >> pages.mapped >> pages.resident >> pages.of_files)) {
    return {};
  }
  const auto bytes = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  return {pages.mapped * bytes, pages.resident * bytes, pages.of_files * bytes};
}

std::uint64_t address_limit() {
  rlimit addresses{};
  const bool has_one =
      ::getrlimit(RLIMIT_AS, &addresses) == 0 && addresses.rlim_cur != RLIM_INFINITY;
  return has_one ? addresses.rlim_cur : no_memory_limit;
}

}  // namespace

std::uint64_t usable_memory_bytes(std::size_t threads) {
  const std::uint64_t addresses = address_limit();
  if (addresses == no_memory_limit) {
    return cgroup_memory_bytes();
  }
  const auto stacks = std::min<std::uint64_t>(threads * thread_stack_bytes(), addresses);
  return std::min(cgroup_memory_bytes(), addresses - stacks);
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
    // In version 1, only this line shows the limit of a parent outside the container.
    std::ifstream statistics{folder / "memory.stat"};
    std::string name;
    for (std::uint64_t bytes = 0; statistics >> name >> bytes;) {
      lowest = name == "hierarchical_memory_limit" ? std::min(lowest, bytes) : lowest;
    }
  }
  constexpr std::uint64_t huge_bytes = std::uint64_t{1} << 62;
  return lowest < huge_bytes ? lowest : no_memory_limit;
}

std::uint64_t unused_cgroup_bytes() {
  static const std::uint64_t limit = cgroup_memory_bytes();
  if (limit == no_memory_limit) {
    return no_memory_limit;
  }
  const std::uint64_t usable = limit - limit / 16;
  return usable - std::min(usable, resident_bytes());
}

std::uint64_t unused_address_bytes(std::size_t threads_to_come) {
  const std::uint64_t limit = address_limit();
  const std::uint64_t taken = own_sizes().mapped + threads_to_come * thread_stack_bytes();
  return limit == no_memory_limit ? limit : limit - std::min(limit, taken);
}

std::uint64_t resident_bytes() {
  const Sizes sizes = own_sizes();
  return sizes.resident - sizes.of_files;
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
