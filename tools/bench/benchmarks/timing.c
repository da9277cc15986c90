// A library that the benchmarks preload into a server. It changes how long things take.
//
// BENCH_SYNC_US    Each fdatasync() sleeps that long, and leaves the disk alone.
// BENCH_SLOW_FILE  A file of two 64-bit integers: a time of CLOCK_MONOTONIC in nanoseconds, and a
//                  factor. From that time on, clocks and timeouts run slower by that factor. The
//                  time may be set once while the server runs. Until then it is INT64_MAX.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

// Defines `real`, the function that this library hides.
#define FIND_REAL(name)             \
  static __typeof__(name)* real;    \
  if (real == NULL) {               \
    real = dlsym(RTLD_NEXT, #name); \
  }

struct Slowdown {
  int64_t since_ns;
  int64_t factor;
};

static const int64_t second_ns = 1000000000;
static const struct Slowdown no_slowdown = {INT64_MAX, 1};
static const volatile struct Slowdown* slowdown = &no_slowdown;
static int64_t offsets_ns[CLOCK_BOOTTIME + 1];  // of each clock from CLOCK_MONOTONIC
static int64_t sync_ns;

static int64_t ns_of(struct timespec time) {
  return time.tv_sec >= INT64_MAX / second_ns ? INT64_MAX : time.tv_sec * second_ns + time.tv_nsec;
}

static struct timespec timespec_of(int64_t ns) {
  return (struct timespec){ns / second_ns, ns % second_ns};
}

static int64_t now_ns(clockid_t clock) {
  struct timespec time = {0, 0};
  clock_gettime(clock, &time);
  return ns_of(time);
}

__attribute__((constructor)) static void read_environment(void) {
  const char* sync_us = getenv("BENCH_SYNC_US");
  sync_ns = sync_us == NULL ? 0 : 1000 * atoll(sync_us);
  const char* path = getenv("BENCH_SLOW_FILE");
  if (path == NULL) {
    return;
  }
  for (clockid_t clock = 0; clock <= CLOCK_BOOTTIME; ++clock) {
    offsets_ns[clock] = clock == CLOCK_MONOTONIC ? 0 : now_ns(clock) - now_ns(CLOCK_MONOTONIC);
  }
  const int file = open(path, O_RDONLY | O_CLOEXEC);
  slowdown = mmap(NULL, sizeof *slowdown, PROT_READ, MAP_SHARED, file, 0);
  if (slowdown == MAP_FAILED) {
    perror(path);
    abort();
  }
  close(file);
}

static int64_t real_length(int64_t ns) {
  const int64_t factor = slowdown->since_ns == INT64_MAX ? 1 : slowdown->factor;
  const int64_t longest = INT64_MAX / 2;  // so that a deadline does not overflow
  return ns > longest / factor ? longest : ns * factor;
}

static int real_length_ms(int ms) {
  const int64_t length = ms <= 0 ? ms : real_length(ms);
  return length > INT_MAX ? INT_MAX : (int)length;
}

static struct timespec real_deadline(struct timespec deadline) {
  const int64_t since = slowdown->since_ns;
  const int64_t ns = ns_of(deadline);
  return ns <= since ? deadline : timespec_of(since + real_length(ns - since));
}

// Every clock falls behind by the same time, so a server sees no jump of the wall clock.
int clock_gettime(clockid_t clock, struct timespec* time) {
  FIND_REAL(clock_gettime)
  const int64_t since = slowdown->since_ns;
  const int failed = real(clock, time);
  if (failed || since == INT64_MAX || clock < 0 || clock > CLOCK_BOOTTIME ||
      clock == CLOCK_THREAD_CPUTIME_ID || clock == CLOCK_PROCESS_CPUTIME_ID) {
    return failed;
  }
  const int64_t begin = since + offsets_ns[clock];
  const int64_t now = ns_of(*time);
  if (now > begin) {
    *time = timespec_of(begin + (now - begin) / slowdown->factor);
  }
  return 0;
}

int timerfd_settime(int timer, int flags, const struct itimerspec* value, struct itimerspec* old) {
  FIND_REAL(timerfd_settime)
  struct itimerspec slow = {timespec_of(real_length(ns_of(value->it_interval))),
                            timespec_of(real_length(ns_of(value->it_value)))};
  if (flags & TFD_TIMER_ABSTIME) {
    slow.it_value = real_deadline(value->it_value);
  }
  return real(timer, flags, &slow, old);
}

int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const struct timespec* deadline) {
  FIND_REAL(pthread_cond_clockwait)
  const struct timespec slow = clock == CLOCK_MONOTONIC ? real_deadline(*deadline) : *deadline;
  return real(condition, mutex, clock, &slow);
}

int epoll_wait(int epoll, struct epoll_event* events, int events_max, int timeout_ms) {
  FIND_REAL(epoll_wait)
  return real(epoll, events, events_max, real_length_ms(timeout_ms));
}

int poll(struct pollfd* entries, nfds_t count, int timeout_ms) {
  FIND_REAL(poll)
  return real(entries, count, real_length_ms(timeout_ms));
}

int fdatasync(int file) {
  FIND_REAL(fdatasync)
  if (sync_ns == 0) {
    return real(file);
  }
  struct timespec left = timespec_of(sync_ns);
  while (nanosleep(&left, &left) != 0 && errno == EINTR) {
  }
  return 0;
}
