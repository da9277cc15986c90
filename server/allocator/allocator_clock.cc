// Lets a server with jemalloc run under libfaketime, with which people try wrong clocks. While
// jemalloc holds its locks, it reads the coarse clock and makes a plain condition variable.
// libfaketime's versions of both calls allocate, so the server would hang before main(). This file
// takes only those two uses past all preloaded libraries.
#include <dlfcn.h>
#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <ctime>

namespace {

using ReadClock = int (*)(clockid_t, timespec*);

int read_by_system_call(clockid_t clock, timespec* time) {
  return static_cast<int>(::syscall(SYS_clock_gettime, clock, time));
}

// dlsym() allocates too, so the first allocations can't use it.
ReadClock read_real_clock = read_by_system_call;
ReadClock read_usual_clock = read_by_system_call;

void find_clock(void* library, ReadClock& read) {
  if (void* const found = library != nullptr ? ::dlsym(library, "clock_gettime") : nullptr) {
    read = reinterpret_cast<ReadClock>(found);
  }
}

/// Before the first thread starts.
[[gnu::constructor(103)]] void find_clocks() {
  find_clock(::dlopen("libc.so.6", RTLD_LAZY | RTLD_NOLOAD), read_real_clock);
  find_clock(RTLD_NEXT, read_usual_clock);
}

}  // namespace

extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  return (clock == CLOCK_MONOTONIC_COARSE ? read_real_clock : read_usual_clock)(clock, time);
}

extern "C" int pthread_cond_init(pthread_cond_t* cond, const pthread_condattr_t* attr) noexcept {
  if (attr == nullptr) {
    *cond = PTHREAD_COND_INITIALIZER;
    return 0;
  }
  // On x86, dlsym() of a glibc before 2.36 would find an obsolete version.
  static void* const versioned = ::dlvsym(RTLD_NEXT, "pthread_cond_init", "GLIBC_2.3.2");
  static void* const next =
      versioned != nullptr ? versioned : ::dlsym(RTLD_NEXT, "pthread_cond_init");
  return reinterpret_cast<int (*)(pthread_cond_t*, const pthread_condattr_t*)>(next)(cond, attr);
}
