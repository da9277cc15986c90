#include "tools/load/clients/load_socket.h"

#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstdint>
#include <string_view>

namespace kv::load {
namespace {

constexpr int connect_timeout_ms = 5000;

int socket_type_of(Transport transport) {
  return transport == Transport::udp ? SOCK_DGRAM : SOCK_STREAM;
}

/// In order of preference. A UDP server may be too busy to answer a probe in time.
enum class Probed : std::uint8_t { served, silent, refused };

Probed probe_address(const host::SocketAddress& address, Transport transport) {
  const auto connected = connect_socket(address, transport, Waiting::yes);
  if (!connected || transport != Transport::udp) {
    return connected ? Probed::served : Probed::refused;
  }
  const Descriptor& probe = *connected;
  constexpr std::string_view ping = "GET ping\n";
  constexpr int answer_milliseconds_max = 200;
  pollfd answer{.fd = probe.number(), .events = POLLIN, .revents = 0};
  if (send(probe.number(), ping.data(), ping.size(), MSG_NOSIGNAL) < 0) {
    return Probed::refused;
  }
  if (poll(&answer, 1, answer_milliseconds_max) <= 0) {
    return Probed::silent;
  }
  return client::connection_error(probe) == 0 ? Probed::served : Probed::refused;
}

}  // namespace

Result<Descriptor> connect_socket(const host::SocketAddress& address, Transport transport,
                                  Waiting waiting) {
  const auto failure = [&address](const Error& error) {
    return Error{"cannot connect to " + host::to_text(address) + ": " + error.message, error.code};
  };
  auto socket = client::begin_connect(address, socket_type_of(transport));
  if (!socket) {
    return failure(socket.error());
  }
  if (waiting == Waiting::yes) {
    // One poll(), so that Ctrl-C ends the wait.
    pollfd made{.fd = socket->number(), .events = POLLOUT, .revents = 0};
    const bool has_ended = poll(&made, 1, connect_timeout_ms) > 0;
    if (const int error = has_ended ? client::connection_error(*socket) : ETIMEDOUT; error != 0) {
      return failure(client::socket_error(error));
    }
  }
  return socket;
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

Result<std::vector<host::SocketAddress>> resolve_all(const Target& target) {
  std::vector<host::SocketAddress> addresses;
  for (const host::Endpoint& endpoint : target.endpoints) {
    const auto found =
        host::resolve(endpoint, socket_type_of(target.transport), host::Purpose::connect);
    if (!found) {
      return found.error();
    }
    addresses.push_back(found->size() == 1 ? found->front()
                                           : first_served(*found, target.transport));
  }
  return addresses;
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
  return what + ": " + client::reason_of(errno);
}

}  // namespace kv::load
