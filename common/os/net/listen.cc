#include "common/os/net/listen.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <system_error>
#include <utility>

#include "common/core/check.h"
#include "common/os/net/datagram_source.h"
#include "common/os/net/tcp_peer.h"

namespace kv::host {
namespace {

using AddressList = std::span<const SocketAddress>;

constexpr int udp_buffer_bytes = 4 * 1024 * 1024;  // the kernel may allow less
/// If the port that the kernel picks is taken at another address, a server tries this many times.
constexpr int port_picks_max = 64;

/// What to open at each address.
struct SocketPlan {
  int type = SOCK_STREAM;
  std::size_t count = 1;
  bool ipv4_apart = false;  // IPv4 has its own sockets, so [::] must leave it to them
};

bool set(const Descriptor& socket, int level, int name, int value) {
  return ::setsockopt(socket.number(), level, name, &value, sizeof value) == 0;
}

bool bind_to(const Descriptor& socket, const SocketAddress& address) {
  return ::bind(socket.number(), address.get(), address.length) == 0;
}

/// Accepted sockets inherit the options.
bool prepare_tcp(const Descriptor& socket, const SocketAddress& address) {
  return set(socket, SOL_SOCKET, SO_REUSEADDR, 1) && set(socket, IPPROTO_TCP, TCP_NODELAY, 1) &&
         probe_when_silent(socket.number()) && bind_to(socket, address) &&
         ::listen(socket.number(), SOMAXCONN) == 0;
}

/// The first socket is bound before it allows sharing, so that a port in use is noticed.
bool prepare_udp(const Descriptor& socket, const SocketAddress& address, bool first, bool shared) {
  return set(socket, SOL_SOCKET, SO_RCVBUF, udp_buffer_bytes) &&
         set(socket, SOL_SOCKET, SO_SNDBUF, udp_buffer_bytes) &&
         (!is_wildcard(address) || ask_for_destinations(socket.number(), address.family())) &&
         (first || set(socket, SOL_SOCKET, SO_REUSEPORT, 1)) && bind_to(socket, address) &&
         (!shared || set(socket, SOL_SOCKET, SO_REUSEPORT, 1));
}

void set_port(SocketAddress& address, std::uint16_t port) {
  if (address.family() == AF_INET6) {
    reinterpret_cast<sockaddr_in6*>(&address.storage)->sin6_port = htons(port);
  } else {
    reinterpret_cast<sockaddr_in*>(&address.storage)->sin_port = htons(port);
  }
}

/// Appends the sockets of one address, on the port of those before them. Returns 0 or an errno.
int open_address(SocketAddress& address, const SocketPlan& plan, std::vector<Descriptor>& sockets) {
  const bool only_ipv6 = plan.ipv4_apart && address.family() == AF_INET6 && is_wildcard(address);
  for (std::size_t i = 0; i < plan.count; ++i) {
    if (!sockets.empty()) {
      set_port(address, address_of(sockets.front().number()).port());
    }
    Descriptor socket{::socket(address.family(), plan.type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    const bool ready =
        socket.open() && (!only_ipv6 || set(socket, IPPROTO_IPV6, IPV6_V6ONLY, 1)) &&
        (plan.type == SOCK_STREAM ? prepare_tcp(socket, address)
                                  : prepare_udp(socket, address, i == 0, plan.count > 1));
    if (!ready) {
      return errno;
    }
    sockets.push_back(std::move(socket));
  }
  return 0;
}

/// A hosts file may give an address twice, or beside the wildcard that includes it.
bool is_covered(const SocketAddress& address, AddressList all) {
  return std::ranges::any_of(all, [&address](const SocketAddress& other) {
    const bool same = other.length == address.length &&
                      std::memcmp(other.get(), address.get(), address.length) == 0;
    return same ? &other < &address
                : other.family() == address.family() && is_wildcard(other) && !is_wildcard(address);
  });
}

/// Returns true if `error` means that the address is not one of this machine.
bool is_lacking(const SocketAddress& address, int error) {
  const bool has_no_interface = address.family() == AF_INET6 && error == EINVAL;  // link-local
  return error == EAFNOSUPPORT || error == EPROTONOSUPPORT || error == EADDRNOTAVAIL ||
         has_no_interface;
}

OpenPort try_port(AddressList addresses, const SocketPlan& plan) {
  OpenPort port;
  for (const SocketAddress& listed : addresses) {
    SocketAddress address = listed;
    const std::size_t before = port.sockets.size();
    const int error = is_covered(listed, addresses) ? 0 : open_address(address, plan, port.sockets);
    if (error == 0) {
      continue;
    }
    port.failed_at = address;
    port.error = error;
    if (!is_lacking(address, error) || port.sockets.size() > before) {
      port.sockets.clear();
      break;
    }
  }
  port.error = port.sockets.empty() ? port.error : 0;
  return port;
}

OpenPort open_port(AddressList addresses, SocketPlan plan) {
  check(!addresses.empty());
  plan.ipv4_apart = std::ranges::any_of(
      addresses, [](const SocketAddress& address) { return address.family() == AF_INET; });
  const int picks = addresses.front().port() == 0 ? port_picks_max : 1;
  OpenPort port = try_port(addresses, plan);
  for (int i = 1; i < picks && port.error == EADDRINUSE; ++i) {
    port = try_port(addresses, plan);
  }
  return port;
}

Result<std::vector<Descriptor>> open_name(const Endpoint& endpoint, const SocketPlan& plan,
                                          std::string_view what) {
  const auto addresses = resolve(endpoint, plan.type, Purpose::listen);
  if (!addresses) {
    return Error{std::string{"--"}.append(what).append(": ") + addresses.error().message,
                 addresses.error().code};
  }
  OpenPort port = open_port(*addresses, plan);
  if (port.sockets.empty()) {
    const std::string address_text = addresses->size() > 1 ? " at " + to_text(port.failed_at) : "";
    return Error{std::string{"cannot listen on "}.append(what).append(" ") + to_text(endpoint) +
                     address_text + ": " + std::strerror(port.error),
                 std::error_code{port.error, std::generic_category()}};
  }
  return std::move(port.sockets);
}

}  // namespace

OpenPort listen_at(AddressList addresses) {
  return open_port(addresses, {});
}

Result<std::vector<Descriptor>> listen_tcp_all(const Endpoint& endpoint, std::string_view what) {
  return open_name(endpoint, {}, what);
}

Result<Descriptor> listen_tcp(const Endpoint& endpoint, std::string_view what) {
  auto sockets = listen_tcp_all(endpoint, what);
  if (!sockets) {
    return sockets.error();
  }
  return std::move(sockets->front());
}

Result<std::vector<Descriptor>> bind_udp(const Endpoint& endpoint, std::size_t count) {
  return open_name(endpoint, {.type = SOCK_DGRAM, .count = count}, "udp");
}

}  // namespace kv::host
