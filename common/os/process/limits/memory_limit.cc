#include "common/os/process/limits/memory_limit.h"

#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <string>

#include "common/os/process/limits/cgroups.h"

namespace kv::host {
namespace {

bool is_guarded = false;
bool guards_a_replica = false;
std::atomic<bool> was_short{false};

struct Use {
  std::uint64_t mapped = 0;
  std::uint64_t resident = 0;  // without the pages of files, which the kernel can drop
};

/// Both are 0 if the file can't be read. It stays open, because clients may take all descriptors.
Use own_use() {
  static const int file = ::open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
  char text[128] = {};
  char* next = text;
  const auto bytes = [&next] {
    return std::strtoull(next, &next, 10) * static_cast<std::uint64_t>(::getpagesize());
  };
  if (::pread(file, text, sizeof text - 1, 0) <= 0) {
    return {};
  }
  const std::uint64_t mapped = bytes();
  const std::uint64_t resident = bytes();
  return {mapped, resident - bytes()};
}

std::uint64_t address_limit() {
  rlimit addresses{};
  const bool has_one =
      ::getrlimit(RLIMIT_AS, &addresses) == 0 && addresses.rlim_cur != RLIM_INFINITY;
  return has_one ? addresses.rlim_cur : no_memory_limit;
}

std::uint64_t share_of_cgroup() {
  static const std::uint64_t share = [] {
    const std::uint64_t limit = cgroup_memory_bytes();
    const char* const sharers = std::getenv(cgroup_sharers_variable);
    return limit == no_memory_limit || sharers == nullptr
               ? limit
               : limit / std::max(std::strtoull(sharers, nullptr, 10), 1ULL);
  }();
  return share;
}

/// Returns what the tighter limit leaves beside `kept_of(its reserve)`. Free pages of the allocator
/// count as used, so it releases them before it finds nothing.
std::uint64_t memory_beside(const auto& kept_of, std::uint64_t stack_bytes = 0) {
  static const std::uint64_t addresses = address_limit();
  if (addresses == no_memory_limit && share_of_cgroup() == no_memory_limit) {
    return no_memory_limit;
  }
  const auto left = [&kept_of](std::uint64_t limit, std::uint64_t used) {
    constexpr std::uint64_t usual_bytes = 64 * 1024 * 1024;
    return limit - std::min(limit, used + kept_of(std::clamp(usual_bytes, limit / 16, limit / 4)));
  };
  const auto measure = [&] {
    const Use use = own_use();
    return std::min(left(share_of_cgroup(), use.resident),
                    left(addresses, use.mapped + stack_bytes));
  };
  if (const std::uint64_t bytes = measure(); bytes > 0 || !is_guarded) {
    return bytes;
  }
  release_free_pages();
  return measure();
}

}  // namespace

std::uint64_t usable_memory_bytes(std::size_t threads) {
  const std::uint64_t addresses = address_limit();
  if (addresses == no_memory_limit) {
    return share_of_cgroup();
  }
  const auto stacks = std::min<std::uint64_t>(threads * thread_stack_bytes(), addresses);
  return std::min(share_of_cgroup(), addresses - stacks);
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

std::uint64_t spare_memory(std::size_t threads_to_come) {
  const std::uint64_t stacks = threads_to_come == 0 ? 0 : threads_to_come * thread_stack_bytes();
  const std::uint64_t bytes = memory_beside(std::identity{}, stacks);
  was_short = is_guarded && bytes == 0;
  return bytes;
}

void guard_memory(bool is_replica) {
  guards_a_replica = is_replica;
  is_guarded = true;
}

bool is_memory_guarded() {
  return is_guarded;
}

bool was_memory_short() {
  return was_short;
}

/// An answer is copied several times on its way, and a buffer that grows takes twice its size. In
/// phases 1 and 2, some copies exist already, and count as used. A replica makes most of them
/// later.
bool has_memory_for(std::size_t bytes) {
  const std::uint64_t needed = 8 * std::uint64_t{bytes};
  const auto kept_of = [needed](std::uint64_t reserve) {
    return guards_a_replica ? std::max(needed, reserve / 2)
                            : std::max(needed, reserve) - reserve / 2;
  };
  return !is_guarded || spare_memory() > needed || memory_beside(kept_of) > 0;
}

bool may_connection_hold(std::size_t bytes, std::size_t arriving_bytes) {
  constexpr std::size_t harmless_bytes = 2 * 1024;  // closing would free little
  if (bytes < closable_bytes_min) {
    return bytes < harmless_bytes || spare_memory() > 0 ||
           memory_beside([](std::uint64_t reserve) { return reserve / 4; }) > 0;
  }
  // A replica also copies a write to its log, its journal and its peers, and keeps those copies for
  // a while. So many long writes must stop before they take any of the reserve.
  const std::uint64_t needed = 32 * std::uint64_t{arriving_bytes};
  const auto kept_of = [needed](std::uint64_t reserve) {
    return std::max(needed, std::min(reserve / 2 + needed, reserve));
  };
  return guards_a_replica ? spare_memory() > needed || memory_beside(kept_of) > 0
                          : has_memory_for(arriving_bytes);
}

[[gnu::weak]] void release_free_pages() {
  ::malloc_trim(0);
}

std::uint64_t unused_address_bytes(std::size_t threads_to_come) {
  const std::uint64_t limit = address_limit();
  if (limit == no_memory_limit) {
    return limit;
  }
  return limit - std::min(limit, own_use().mapped + threads_to_come * thread_stack_bytes());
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
