// Opens a server's listening sockets: at every address of a name, or at none.
//
// All addresses get the same port, also if the kernel picks it. An address that this machine lacks
// is left out, such as ::1 without IPv6, but one must remain. Every other failure fails the whole
// port, so two servers can't divide a name between them. All sockets are non-blocking.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "common/os/net/event_loop.h"
#include "common/os/sockets/address.h"

namespace kv::host {

/// The sockets of one port, in the order of their addresses. If there are none, `error` says why.
struct OpenPort {
  std::vector<Descriptor> sockets;
  SocketAddress failed_at;
  int error = 0;  // an errno
};

/// Listens for TCP at `addresses`, which host::resolve() gave. Accepted connections send without
/// delay, and probe a silent client (tcp_peer.h).
OpenPort listen_at(std::span<const SocketAddress> addresses);

/// Listens at all addresses of a name, and returns at least one socket. Errors name the port by
/// `what`, which is its flag.
Result<std::vector<Descriptor>> listen_tcp_all(const Endpoint& endpoint,
                                               std::string_view what = "tcp");

/// Returns only the first of those sockets. Use it for a numeric address, or to try a port.
Result<Descriptor> listen_tcp(const Endpoint& endpoint, std::string_view what = "tcp");

/// Binds `count` sockets at the first address, then `count` at the next. The kernel divides the
/// clients among them. Fails if the port is in use, also by another program that would share it.
/// Sockets on a wildcard address report each datagram's destination (datagram_source.h).
Result<std::vector<Descriptor>> bind_udp(const Endpoint& endpoint, std::size_t count);

}  // namespace kv::host
