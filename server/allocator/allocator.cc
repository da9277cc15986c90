// Sets up jemalloc in a server, before main(). allocator.cmake says which programs link this file.
#include <jemalloc/jemalloc.h>
#include <link.h>
#include <malloc.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/resource.h>

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <new>
#include <string>
#include <string_view>
#include <utility>

#include "common/os/process/limits/memory_limit.h"
#include "common/store/table/value_memory.h"

/// The environment variable MALLOC_CONF overrides each of these.
constexpr std::string_view settings =
    // Only under `ulimit -v`: jemalloc would map blocks ahead of their use, and never return the
    // unused end of one. In time those ends would take all addresses.
    "retain:false,"
    // Any thread reuses what another has freed. Unlike glibc's, this arena has no common lock. Most
    // calls end in the thread's own cache, and behind that each size up to 14 KiB has its own lock.
    // Only whole pages come from one pool.
    "narenas:1,"
    // Blocks of 8 MiB or more would get a special arena, which keeps their addresses for ever.
    "oversize_threshold:0,"
    // An idle thread keeps its cache, so that is small.
    "tcache_nslots_small_min:8,tcache_nslots_small_max:64,tcache_nslots_large:2,"
    // Free pages go back to the system within this time.
    "dirty_decay_ms:2000,"
    // Huge pages would make a small heap several times as large.
    "thp:never";
/// By default jemalloc gets all settings but the first: see follow_address_limit().
const char* malloc_conf = &settings[settings.find(',') + 1];

namespace {

/// valgrind replaces malloc(), but does not know jemalloc's own functions and its thread.
bool is_under_valgrind = false;

/// valgrind's header could tell too, but it may be installed after the build.
bool has_valgrinds_library() {
  const auto is_valgrinds = [](dl_phdr_info* library, std::size_t, void*) {
    return std::strstr(library->dlpi_name, "/vgpreload_core-") != nullptr ? 1 : 0;
  };
  return ::dl_iterate_phdr(is_valgrinds, nullptr) != 0;
}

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

/// Returns one of jemalloc's settings, and replaces it if `fresh` is given.
template <typename Value>
Value exchange_setting(const std::string& name, Value* fresh = nullptr) {
  Value old{};
  std::size_t bytes = sizeof(Value);
  if (mallctl(name.c_str(), &old, &bytes, fresh, fresh != nullptr ? bytes : 0) != 0) {
    std::terminate();  // jemalloc lacks memory for its own tables
  }
  return old;
}

/// Returns true if it fails. jemalloc's own hook maps the pages anew, and so they lose `thp:never`.
bool commit_pages(extent_hooks_t*, void* extent, std::size_t, std::size_t offset, std::size_t bytes,
                  unsigned) {
  return ::mprotect(static_cast<char*>(extent) + offset, bytes, PROT_READ | PROT_WRITE) != 0;
}

/// Allows every merge of neighbours. Don't use jemalloc's own hook: in version 5.3.0 it allocates
/// the thread's cache while the arena is locked. So a thread whose first call is free() would wait
/// for itself, and all other threads would wait for it.
bool merge_extents(extent_hooks_t*, void*, std::size_t, void*, std::size_t, bool, unsigned) {
  return false;
}

/// Under `ulimit -v`, a gap of at least this size gives its addresses back. Otherwise a store that
/// was full once would stay full.
std::size_t unmapped_bytes_min = SIZE_MAX;

/// Returns true if the addresses stay with jemalloc.
bool unmap_extent(extent_hooks_t*, void* extent, std::size_t bytes, bool, unsigned) {
  return bytes < unmapped_bytes_min || ::munmap(extent, bytes) != 0;
}

/// If vm.overcommit_memory is 2, or hidden as by systemd's ProcSubset=pid, jemalloc decommits free
/// pages: it puts a new mapping over them. Each gap in the heap then costs two of the process's
/// 65,530 mappings, and at that limit allocations fail. Without the hooks that change mappings,
/// jemalloc returns free pages by madvise(), as it does elsewhere.
void keep_mappings_whole() {
  static extent_hooks_t hooks =
      *static_cast<extent_hooks_t*>(exchange_setting<void*>("arena.0.extent_hooks"));
  hooks.dalloc = unmap_extent;
  hooks.decommit = nullptr;
  hooks.commit = commit_pages;
  hooks.merge = merge_extents;
  // MALLOC_CONF may ask for more arenas.
  const auto arenas = exchange_setting<unsigned>("opt.narenas");
  for (unsigned arena = 0; arena < arenas; ++arena) {
    void* ours = &hooks;
    exchange_setting("arena." + std::to_string(arena) + ".extent_hooks", &ours);
  }
}

/// Under `ulimit -v`, adds the first of the settings. This runs before any library's constructor,
/// because jemalloc reads its settings at the first allocation.
void follow_address_limit() {
  if (rlimit limit{}; ::getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
    malloc_conf = &settings.front();
    unmapped_bytes_min = limit.rlim_cur / 65'536;  // each gap costs one of 65,530 mappings
  }
}
[[gnu::used, gnu::section(".preinit_array")]] void (*const first_call)() = follow_address_limit;

/// Returns the size that new threads' stacks had so far.
std::size_t exchange_stack_bytes(std::size_t fresh) {
  std::size_t old = 0;
  if (pthread_attr_t usual; ::pthread_getattr_default_np(&usual) == 0) {
    ::pthread_attr_getstacksize(&usual, &old);
    ::pthread_attr_setstacksize(&usual, fresh);
    ::pthread_setattr_default_np(&usual);
    ::pthread_attr_destroy(&usual);
  }
  return old;
}

/// Starts the thread that returns free pages while the server is idle. If the system refuses it, it
/// also refuses the server's first own thread, and the server says in one line what to do. So
/// jemalloc stays silent here. The thread needs little stack, and `ulimit -v` counts all of it.
void start_background_thread() {
  const auto print = std::exchange(malloc_message, [](void*, const char*) {});
  const std::size_t stack_bytes = exchange_stack_bytes(512 * 1024);
  bool is_on = true;
  mallctl("background_thread", nullptr, nullptr, &is_on, sizeof is_on);
  exchange_stack_bytes(stack_bytes);
  malloc_message = print;
}

/// After before_main.h and allocator_clock.cc, and before a static object can hold a value.
[[gnu::constructor(104)]] void set_up_jemalloc() {
  is_under_valgrind = has_valgrinds_library();
  if (!is_under_valgrind) {
    keep_mappings_whole();
    start_background_thread();
  }
}

}  // namespace

/// conda-forge's jemalloc lacks this function. Asio would then get a block from glibc, and give it
/// to jemalloc's free().
extern "C" void* aligned_alloc(std::size_t alignment, std::size_t bytes) noexcept {
  return ::memalign(alignment, bytes);
}

void kv::host::release_free_pages() {
  if (!is_under_valgrind) {
    static_assert(MALLCTL_ARENAS_ALL == 4096);
    mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);
  }
}

void* kv::allocate_value(std::size_t bytes) {
  void* const memory = is_under_valgrind ? std::malloc(bytes) : mallocx(bytes, 0);
  return memory != nullptr ? memory : throw std::bad_alloc{};
}

/// The pages of a growing collection move from size to size. The thread's cache would fill their
/// old addresses again, and keep half-empty slabs alive: a large hash would take a third more.
void kv::free_value(void* memory) {
  if (is_under_valgrind) {
    std::free(memory);
  } else {
    dallocx(memory, MALLOCX_TCACHE_NONE);
  }
}
