#include "common/os/process/server_process.h"

#include <event2/event.h>
#include <fcntl.h>
#include <malloc.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <random>
#include <string_view>

#include "common/os/process/descriptor.h"
#include "common/os/process/standard_output.h"
#include "common/os/process/start_failure.h"

namespace kv::host {
namespace {

constexpr rlim_t address_bytes_for_each_arena = rlim_t{1024} * 1024 * 1024;
constexpr rlim_t arenas_max = 1024;

void fill_standard_descriptors(int flags) {
  for (int number = 0; number <= 2; ++number) {
    if (::fcntl(number, F_GETFD) < 0 && errno == EBADF) {
      ::open("/dev/null", flags);  // gets the lowest free number, which is this one
    }
  }
}

/// For programs without jemalloc. glibc reserves 64 MiB of addresses for a thread when that first
/// allocates. Under `ulimit -v` this could take what was left at `ready`.
void fit_arenas_to_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
    const rlim_t arenas = limit.rlim_cur / address_bytes_for_each_arena;
    ::mallopt(M_ARENA_MAX, static_cast<int>(std::clamp<rlim_t>(arenas, 1, arenas_max)));
  }
}

/// libevent warns of calls that fail, and our callers report those. An error ends the process.
void print_only_errors(int severity, const char* message) {
  if (severity == EVENT_LOG_ERR) {
    print_error({"libevent: ", message});
  }
}

std::string_view notify_socket() {
  const char* const name = std::getenv("NOTIFY_SOCKET");
  return name == nullptr ? "" : name;
}

/// As in sd_notify(3), `name` is a path, or an abstract name after `@`. Returns 0 or the error
/// number.
int send_notification(std::string_view name, const std::string& text) {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  if (name.copy(address.sun_path, sizeof address.sun_path) < name.size()) {
    return ENAMETOOLONG;
  }
  if (name.starts_with('@')) {
    address.sun_path[0] = '\0';
  }
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
  const Descriptor link{::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
  const bool is_sent =
      link.open() && ::sendto(link.number(), text.data(), text.size(), MSG_NOSIGNAL,
                              reinterpret_cast<const sockaddr*>(&address), length) >= 0;
  return is_sent ? 0 : errno;
}

}  // namespace

bool is_ignored(int signal) {
  struct sigaction now{};
  return ::sigaction(signal, nullptr, &now) == 0 && now.sa_handler == SIG_IGN;
}

bool has_terminal() {
  return Descriptor{::open("/dev/tty", O_RDONLY | O_NOCTTY | O_CLOEXEC)}.open();
}

EndSignals::EndSignals(bool reloads) : hangup_ends_(has_terminal() && !is_ignored(SIGHUP)) {
  std::signal(SIGPIPE, SIG_IGN);
  sigemptyset(&signals_);
  sigaddset(&signals_, SIGTERM);
  sigaddset(&signals_, SIGINT);
  if (reloads || !is_ignored(SIGHUP)) {
    sigaddset(&signals_, SIGHUP);  // Linux keeps a blocked signal, even an ignored one
  }
  if (reloads) {
    sigaddset(&signals_, reload_signal);
  }
  ::pthread_sigmask(SIG_BLOCK, &signals_, nullptr);
}

int EndSignals::wait(const std::function<void()>& reopen_log) const {
  for (;;) {
    int signal = 0;
    ::sigwait(&signals_, &signal);
    if (ends(signal)) {
      return signal;
    }
    reopen_log();
  }
}

void open_standard_descriptors() {
  fill_standard_descriptors(O_RDWR);
}

void reserve_standard_descriptors() {
  fill_standard_descriptors(O_RDONLY);
}

void prepare_server_process(const std::string& program) {
  exit_when_resources_lack(program);
  open_standard_descriptors();
  raise_descriptor_limit();
  fit_arenas_to_limit();
  event_set_log_callback(print_only_errors);
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);  // beyond `ulimit -f`, write() reports an error
  std::signal(SIGTTOU, SIG_IGN);  // after `stty tostop`, printing would stop a background process
}

void raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
    limit.rlim_cur = limit.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &limit);
  }
}

std::uint64_t seed_or_drawn(const std::optional<std::uint64_t>& given) {
  if (given) {
    return *given;
  }
  std::random_device chance;
  return std::uint64_t{chance()} << 32 | chance();
}

bool systemd_waits() {
  return !notify_socket().empty();
}

void notify_systemd(const std::string& status) {
  if (!systemd_waits()) {
    return;
  }
  if (const int error = send_notification(notify_socket(), "READY=1\nSTATUS=" + status)) {
    print_warning({program_invocation_short_name, ": cannot report the start to NOTIFY_SOCKET ",
                   notify_socket(), ": ", std::strerror(error)});
  }
}

Result<> announce_ready(const std::string& line) {
  Result<> printed = print_now(line + "\n");
  if (printed) {
    notify_systemd(line);
  }
  return printed;
}

}  // namespace kv::host
