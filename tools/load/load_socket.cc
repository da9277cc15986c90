#include "tools/load/load_socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <string_view>
#include <system_error>

#include "common/host/self_connection.h"

namespace kv::load {
namespace {

constexpr int connect_milliseconds_max = 5000;

/// False, with errno set, if the connection fails.
bool await_connection(int socket) {
  pollfd waiting{.fd = socket, .events = POLLOUT, .revents = 0};
  const int ready = poll(&waiting, 1, connect_milliseconds_max);
  errno = ready > 0 ? error_of(socket) : ETIMEDOUT;
  return errno == 0;
}

/// In order of preference. A UDP server may be too busy to answer a probe in time.
enum class Probed : std::uint8_t { served, silent, refused };

Probed probe_address(const host::SocketAddress& address, Transport transport) {
  std::string why;
  const Descriptor probe = connect_socket(address, transport, Waiting::yes, why);
  if (!probe.open() || transport != Transport::udp) {
    return probe.open() ? Probed::served : Probed::refused;
  }
  constexpr std::string_view ping = "GET ping\n";
  constexpr int answer_milliseconds_max = 200;
  pollfd answer{.fd = probe.number(), .events = POLLIN, .revents = 0};
  if (send(probe.number(), ping.data(), ping.size(), MSG_NOSIGNAL) < 0) {
    return Probed::refused;
  }
  if (poll(&answer, 1, answer_milliseconds_max) <= 0) {
    return Probed::silent;
  }
  return error_of(probe.number()) == 0 ? Probed::served : Probed::refused;
}

}  // namespace

Descriptor connect_socket(const host::SocketAddress& address, Transport transport, Waiting waiting,
                          std::string& why) {
  const int type = transport == Transport::udp ? SOCK_DGRAM : SOCK_STREAM;
  Descriptor made{socket(address.family(), type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
  const int on = 1;
  if (made.open() && transport == Transport::tcp) {
    setsockopt(made.number(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  }
  bool connected = made.open() && host::connect_to_another(made.number(), address) == 0;
  if (made.open() && !connected && errno == EINPROGRESS) {
    connected = waiting == Waiting::no || await_connection(made.number());
  }
  if (!connected) {
    why = errno_text("cannot connect to " + host::to_text(address));
    return {};
  }
  return made;
}

const host::SocketAddress& first_served(const std::vector<host::SocketAddress>& addresses,
                                        Transport transport) {
  std::size_t best = 0;
  Probed best_probed = Probed::refused;
  for (std::size_t i = 0; i < addresses.size() && best_probed != Probed::served; ++i) {
    if (const Probed probed = probe_address(addresses[i], transport); probed < best_probed) {
      best = i;
      best_probed = probed;
    }
  }
  return addresses[best];
}

bool resolve_all(const Target& target, std::vector<host::SocketAddress>& addresses,
                 std::string& why) {
  const int type = target.transport == Transport::udp ? SOCK_DGRAM : SOCK_STREAM;
  for (const host::Endpoint& endpoint : target.endpoints) {
    const auto found = host::resolve(endpoint, type, host::Purpose::connect, why);
    if (found.empty()) {
      return false;
    }
    addresses.push_back(found.size() == 1 ? found.front() : first_served(found, target.transport));
  }
  return true;
}

int error_of(int socket) {
  int error = 0;
  socklen_t bytes = sizeof error;
  return getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &bytes) == 0 ? error : errno;
}

Descriptor make_epoll() {
  return Descriptor{epoll_create1(EPOLL_CLOEXEC)};
}

/// Without epoll_pwait2(), which needs Linux 5.11 and glibc 2.35.
int wait_for_events(const Descriptor& epoll, std::span<epoll_event> events,
                    std::chrono::nanoseconds timeout) {
  const auto take = [&](std::chrono::milliseconds wait) {
    return epoll_wait(epoll.number(), events.data(), static_cast<int>(events.size()),
                      static_cast<int>(wait.count()));
  };
  const auto whole = std::chrono::floor<std::chrono::milliseconds>(timeout);
  if (whole == timeout) {
    return take(whole);
  }
  pollfd watched{.fd = epoll.number(), .events = POLLIN};
  const timespec exact{.tv_nsec = static_cast<long>(timeout.count())};
  return ppoll(&watched, 1, &exact, nullptr) > 0 ? take({}) : 0;
}

std::string errno_text(const std::string& what) {
  return what + ": " + std::generic_category().message(errno);
}

}  // namespace kv::load
