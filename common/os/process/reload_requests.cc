#include "common/os/process/reload_requests.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "common/os/clock.h"
#include "common/os/process/server_process.h"
#include "common/os/process/standard_output.h"

namespace kv::host {
namespace {

constexpr std::string_view reload_succeeded = "ok";

constexpr Duration connect_period = std::chrono::milliseconds{20};

/// Containers that share a network also share these names, and their servers may have the same
/// process ID. So the name includes the namespace of the ID.
std::string socket_name(pid_t server) {
  struct stat ids{};
  const ino_t space = ::stat("/proc/self/ns/pid", &ids) == 0 ? ids.st_ino : 0;
  return "quintet-reload-" + std::to_string(space) + "-" + std::to_string(server);
}

/// Binds or connects. Returns 0 or the error number.
int use_reload_socket(int (*use)(int, const sockaddr*, socklen_t), const Descriptor& socket,
                      const std::string& name) {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  name.copy(address.sun_path + 1, name.size());
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
  return use(socket.number(), reinterpret_cast<const sockaddr*>(&address), length) == 0 ? 0 : errno;
}

/// If the system does not tell, it is nobody's.
ucred other_side_of(const Descriptor& link) {
  ucred other{.pid = 0, .uid = static_cast<uid_t>(-1), .gid = static_cast<gid_t>(-1)};
  socklen_t length = sizeof other;
  ::getsockopt(link.number(), SOL_SOCKET, SO_PEERCRED, &other, &length);
  return other;
}

Result<> read_reload_outcome(const Descriptor& link) {
  std::array<char, 4096> buffer{};
  ssize_t count = 0;
  do {
    count = ::recv(link.number(), buffer.data(), buffer.size(), 0);
  } while (count < 0 && errno == EINTR);
  if (count <= 0) {
    return Error{count < 0 && errno == EAGAIN ? "the server has not answered in time: see its log"
                                              : "the server has ended without an answer"};
  }
  std::string answer{buffer.data(), static_cast<std::size_t>(count)};
  return answer == reload_succeeded ? Result<>{} : Error{std::move(answer)};
}

/// Returns a closed descriptor unless process `server` itself listens at its name. The check is
/// needed because any process can bind any name.
Descriptor connect_to(pid_t server) {
  Descriptor link{::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0)};
  const timeval timeout = timeval_of(reload_timeout);
  ::setsockopt(link.number(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  ::setsockopt(link.number(), SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  if (use_reload_socket(::connect, link, socket_name(server)) != 0 ||
      other_side_of(link).pid != server) {
    link.close();
  }
  return link;
}

Result<> reload_process(pid_t server) {
  const std::string name = "process " + std::to_string(server);
  const auto unreachable = [&name] {
    const int error = errno;
    return Error{"no signal reaches " + name + ": " + std::strerror(error)};
  };
  for (const Instant end = run_now() + reload_socket_timeout; run_now() < end;
       std::this_thread::sleep_for(connect_period)) {
    if (::kill(server, 0) != 0) {  // 0 only checks that a signal would be allowed
      return unreachable();
    }
    if (const Descriptor link = connect_to(server); link.open()) {
      return ::kill(server, reload_signal) == 0 ? read_reload_outcome(link) : unreachable();
    }
  }
  return Error{name + " got no signal: it does not answer as a Quintet server. Check the PID"};
}

}  // namespace

ReloadRequests::ReloadRequests()
    : listener_(::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)) {
  if (use_reload_socket(::bind, listener_, socket_name(::getpid())) != 0 ||
      ::listen(listener_.number(), callers_max - 1) != 0) {  // Linux queues one more
    listener_.close();
  }
}

void ReloadRequests::serve(const std::function<Result<>()>& reload) const {
  std::vector<Descriptor> callers;
  for (int i = 0; i < callers_max; ++i) {
    Descriptor caller{::accept4(listener_.number(), nullptr, nullptr, SOCK_CLOEXEC)};
    if (!caller.open()) {
      break;
    }
    if (const uid_t user = other_side_of(caller).uid; user == 0 || user == ::geteuid()) {
      callers.push_back(std::move(caller));
    }
  }
  const Result<> reloaded = reload();
  const std::string answer = reloaded ? std::string{reload_succeeded} : reloaded.error().message;
  for (const Descriptor& caller : callers) {
    // It fails only if the caller has gone.
    ::send(caller.number(), answer.data(), answer.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  }
}

int request_reload(const std::string& program, std::uint32_t pid) {
  const Result<> reloaded = reload_process(static_cast<pid_t>(pid));
  if (!reloaded) {
    print_error({program, ": ", reloaded.error().message});
  }
  return reloaded ? EXIT_SUCCESS : EXIT_FAILURE;
}

}  // namespace kv::host
