#include "replica_server/health/heap_trimmer.h"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <thread>

namespace kv::rpc {
namespace {

constexpr Duration trim_interval = std::chrono::seconds{5};
/// Other threads wait while their arena is trimmed. In a larger heap that could cost an election,
/// and a few MiB hardly matter there.
constexpr std::uint64_t trimmed_bytes_max = std::uint64_t{128} * 1024 * 1024;

bool is_small_process() {
  std::uint64_t pages = 0;
  std::uint64_t resident_pages = 0;
  std::ifstream statm{"/proc/self/statm"};
  return statm >> pages >> resident_pages &&
         resident_pages * static_cast<std::uint64_t>(::getpagesize()) <= trimmed_bytes_max;
}

}  // namespace

void limit_heap_arenas() {
  ::mallopt(M_ARENA_MAX, static_cast<int>(std::max(1U, std::thread::hardware_concurrency())));
}

HeapTrimmer::HeapTrimmer() {
  ticker_.start("heap trimmer", trim_interval, [] {
    if (is_small_process()) {
      ::malloc_trim(0);
    }
  });
}

}  // namespace kv::rpc
