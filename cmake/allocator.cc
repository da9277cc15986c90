// Sets up jemalloc in a server, before main(). allocator.cmake says which programs link this file.
#include <jemalloc/jemalloc.h>
#include <sys/mman.h>

#include <cstddef>
#include <exception>
#include <new>
#include <utility>

#include "common/store/table/value_memory.h"

/// The environment variable MALLOC_CONF overrides each of these.
const char* malloc_conf =
    // Any thread reuses what another has freed. Unlike glibc's, this arena has no common lock. Most
    // calls end in the thread's own cache, and behind that each size up to 14 KiB has its own lock.
    // Only whole pages come from one pool.
    "narenas:1,"
    // An idle thread keeps its cache, so that is small.
    "tcache_nslots_small_min:8,tcache_nslots_small_max:64,tcache_nslots_large:2,"
    // Free pages go back to the system within this time.
    "dirty_decay_ms:2000,"
    // Huge pages would make a small heap several times as large.
    "thp:never";

namespace {

/// If `ulimit -v` has left no space for the first thread's cache, jemalloc crashes in the next
/// allocation. This runs after before_main.h, whose handler finds ENOMEM in errno, and says so.
[[gnu::constructor(102)]] void ensure_address_space() {
  constexpr std::size_t bytes = 8 * 1024 * 1024;
  void* const space = ::mmap(nullptr, bytes, PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (space == MAP_FAILED) {
    std::terminate();
  }
  ::munmap(space, bytes);
}

/// Starts the thread that returns free pages while the server is idle. If the system refuses it, it
/// also refuses the server's first own thread, and the server says in one line what to do. So
/// jemalloc stays silent here.
[[gnu::constructor]] void start_background_thread() {
  const auto print = std::exchange(malloc_message, [](void*, const char*) {});
  bool is_on = true;
  mallctl("background_thread", nullptr, nullptr, &is_on, sizeof is_on);
  malloc_message = print;
}

}  // namespace

void* kv::allocate_value(std::size_t bytes) {
  void* const memory = mallocx(bytes, 0);
  return memory != nullptr ? memory : throw std::bad_alloc{};
}

/// The pages of a growing collection move from size to size. The thread's cache would fill their
/// old places again, and keep half-empty slabs alive: a large hash would take a third more.
void kv::free_value(void* memory) {
  dallocx(memory, MALLOCX_TCACHE_NONE);
}
