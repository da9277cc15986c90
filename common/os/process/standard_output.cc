#include "common/os/process/standard_output.h"

#include <poll.h>
#include <stdio_ext.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <span>
#include <utility>

#include "common/core/mutex.h"
#include "common/core/text/wrapping.h"
#include "common/os/clock.h"

namespace kv::host {
namespace {

/// The error is reported once. The output is not tried again.
void forget_lost_output() {
  ::__fpurge(stdout);
  std::clearerr(stdout);
}

/// The descriptor may be non-blocking: any process that shares it can make it so. False, with the
/// reason in errno, if a write fails or there is no buffer space by the deadline.
bool write_when_ready(int descriptor, std::string_view text, Instant deadline) {
  for (bool waits = deadline != never; !text.empty(); waits = true) {
    pollfd polled{.fd = descriptor, .events = POLLOUT, .revents = 0};
    const timespec left = timespec_of(std::max(deadline - run_now(), Duration::zero()));
    if (waits && ::ppoll(&polled, 1, deadline == never ? nullptr : &left, nullptr) == 0) {
      errno = EAGAIN;
      return false;
    }
    const ssize_t written = ::write(descriptor, text.data(), text.size());
    if (written < 0 && errno != EAGAIN && errno != EINTR) {
      return false;
    }
    text.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(written, 0)));
  }
  return true;
}

/// A standard error without a reader raises SIGPIPE, which would end a program that uses the
/// library. So this blocks that signal, and takes back the one that it has caused.
void write_error(std::string_view text, Instant deadline) {
  sigset_t sigpipe;
  sigemptyset(&sigpipe);
  sigaddset(&sigpipe, SIGPIPE);
  sigset_t blocked_before;
  pthread_sigmask(SIG_BLOCK, &sigpipe, &blocked_before);
  sigset_t pending_before;
  sigpending(&pending_before);

  const bool is_broken = !write_when_ready(STDERR_FILENO, text, deadline) && errno == EPIPE;
  if (is_broken && sigismember(&pending_before, SIGPIPE) == 0) {
    const timespec no_wait{};
    sigtimedwait(&sigpipe, nullptr, &no_wait);
  }
  pthread_sigmask(SIG_SETMASK, &blocked_before, nullptr);
}

/// Joins the parts, and cuts them to fit.
std::string_view error_line(std::initializer_list<std::string_view> parts, std::span<char> buffer) {
  std::size_t used = 0;
  for (const std::string_view part : parts) {
    used += part.copy(buffer.data() + used, buffer.size() - 1 - used);
  }
  std::ranges::replace_if(buffer.first(used), [](unsigned char byte) { return byte < ' '; }, '?');
  buffer[used++] = '\n';
  return {buffer.data(), used};
}

struct HeldWarnings {
  Mutex mutex;
  bool holding QUINTET_GUARDED_BY(mutex) = false;
  std::size_t used QUINTET_GUARDED_BY(mutex) = 0;
  char lines[PIPE_BUF] QUINTET_GUARDED_BY(mutex) = {};
} held_warnings;

}  // namespace

std::size_t window_columns(int descriptor) {
  winsize size{};
  if (::ioctl(descriptor, TIOCGWINSZ, &size) != 0 || size.ws_col == 0) {
    return 0;
  }
  return std::max<std::size_t>(size.ws_col, window_columns_min);
}

std::string fitted_for(int descriptor, std::string_view lines, std::size_t indent) {
  return wrapped_lines(lines, window_columns(descriptor), indent);
}

std::string why_output_lost(int error) {
  const std::string why = "cannot write to standard output";
  return error == 0 ? why : why + ": " + std::strerror(error);
}

Result<> print_now(std::string_view text) {
  errno = 0;
  if (std::fflush(stdout) == 0 && write_when_ready(STDOUT_FILENO, text, never)) {
    return {};
  }
  Error lost{why_output_lost(errno)};
  forget_lost_output();
  return lost;
}

void print_error(std::initializer_list<std::string_view> parts, Duration timeout) {
  char buffer[PIPE_BUF];
  write_error(error_line(parts, buffer), run_now() + timeout);
}

void print_fitted_error(std::initializer_list<std::string_view> parts) {
  char buffer[PIPE_BUF];
  write_error(fitted_for(STDERR_FILENO, error_line(parts, buffer)), run_now() + error_timeout);
}

void print_message(std::string_view program, std::string_view text) {
  const std::string line = std::string{program}.append(": ").append(text).append("\n");
  std::fputs(fitted_for(STDERR_FILENO, line).c_str(), stderr);
}

void print_warning(std::initializer_list<std::string_view> parts) {
  MutexLock lock{held_warnings.mutex};
  if (!held_warnings.holding) {
    lock.unlock();
    return print_error(parts, Duration::zero());
  }
  const auto buffer = std::span<char>{held_warnings.lines}.subspan(held_warnings.used);
  held_warnings.used += buffer.empty() ? 0 : error_line(parts, buffer).size();
}

void hold_warnings() {
  const MutexLock lock{held_warnings.mutex};
  held_warnings.holding = true;
}

void release_warnings() {
  MutexLock lock{held_warnings.mutex};
  held_warnings.holding = false;
  const std::string lines{held_warnings.lines, std::exchange(held_warnings.used, 0)};
  lock.unlock();
  write_error(lines, run_now());
}

int exit_when_printed(const std::string& program, int exit_code, int exit_lost) {
  const bool lost_before = std::ferror(stdout) != 0;
  errno = 0;
  const bool lost_now = std::fflush(stdout) != 0;
  if (!lost_before && !lost_now) {
    return exit_code;
  }
  const std::string why = why_output_lost(lost_now ? errno : 0);
  std::fprintf(stderr, "%s: %s\n", program.c_str(), why.c_str());
  forget_lost_output();
  return exit_code == 0 ? exit_lost : exit_code;
}

}  // namespace kv::host
