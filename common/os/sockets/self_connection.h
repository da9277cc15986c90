// Refuses a connection of a socket to itself.
//
// If no program has a port of this machine, the kernel may give that very port to a socket that
// connects to it. The socket then reads its own requests, and the server can't take its port back.
#pragma once

#include <sys/socket.h>

#include <cerrno>

#include "common/os/sockets/address.h"

namespace kv::host {

/// Call it after connect(2) has begun or succeeded. True if the socket got the port that it
/// connects to. Then treat the connection as refused: closing the socket frees the port at once.
[[nodiscard]] inline bool reset_if_self_connected(int socket, const SocketAddress& to) {
  const SocketAddress own = address_of(socket);
  if (own.port() != to.port() || (!is_loopback(own) && to_text(own) != to_text(to))) {
    return false;
  }
  const linger reset{.l_onoff = 1, .l_linger = 0};  // TIME_WAIT would keep the port for a minute
  setsockopt(socket, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
  return true;
}

/// As connect(2), for TCP and UDP. If the socket got the port that it connects to, the error is
/// ECONNREFUSED, and closing the socket frees the port at once.
inline int connect_to_another(int socket, const SocketAddress& to) {
  const int result = ::connect(socket, to.get(), to.length);
  if (result != 0 && errno != EINPROGRESS) {
    return result;
  }
  if (reset_if_self_connected(socket, to)) {
    errno = ECONNREFUSED;
    return -1;
  }
  errno = result == 0 ? 0 : EINPROGRESS;
  return result;
}

}  // namespace kv::host
