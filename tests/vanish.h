// Lets a test's client disappear without a word.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

namespace kv {

/// From now on the kernel drops all that arrives at this TCP socket of IPv4, as if its machine were
/// gone: no packet has such a time to live. A packet filter would need root on some kernels.
[[nodiscard]] inline bool vanish(int socket) {
  const int hops = 255;
  return ::setsockopt(socket, IPPROTO_IP, IP_MINTTL, &hops, sizeof hops) == 0;
}

}  // namespace kv
