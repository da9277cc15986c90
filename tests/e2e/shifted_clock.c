// Load it with LD_PRELOAD. The time of day is then ahead by the seconds in the file that SHIFT
// names. The file has a 64-bit integer, which a test may overwrite at any time.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t* ahead_s;

__attribute__((constructor)) static void map_shift(void) {
  const char* const path = getenv("SHIFT");
  const int file = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
  void* const mapped = mmap(NULL, sizeof *ahead_s, PROT_READ, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) {
    abort();
  }
  close(file);
  ahead_s = mapped;
}

int clock_gettime(clockid_t clock, struct timespec* time) {
  const int failed = (int)syscall(SYS_clock_gettime, clock, time);
  if (ahead_s != NULL && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) {
    time->tv_sec += *ahead_s;
  }
  return failed;
}
