// Finds the local address to which a datagram was sent, so that the answer leaves from there.
//
// A socket bound to a wildcard address has all addresses of its machine. For an answer, the kernel
// would choose one by the route, and the client would ignore an answer from another address than it
// asked. So the kernel reports the address in a control message, and gets it back in the same way.
// Sockets bound to one address don't need this.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

namespace kv::host {

/// The address that an answer should come from.
struct DatagramSource {
  in6_addr address{};      // IPv4 is mapped into IPv6; unspecified: the kernel chooses
  unsigned interface = 0;  // only with a link-local address, which needs it
};

/// A buffer for the control messages of one datagram: two if an IPv4 datagram arrives at an IPv6
/// socket.
struct alignas(cmsghdr) ControlBuffer {
  char bytes[CMSG_SPACE(sizeof(in6_pktinfo)) + CMSG_SPACE(sizeof(in_pktinfo))];
};

/// Makes the kernel report where each datagram was sent to. False, with errno, if it can't.
bool ask_for_destinations(int socket, int family);

/// Whether the kernel reports destinations for this socket.
bool brings_destinations(int socket);

/// The source for the answer to a datagram that was received with `header`. For multicast and
/// broadcast, the kernel chooses.
DatagramSource source_of_answer(msghdr& header);

/// Makes `header` send from `source`. `buffer` must exist until the datagram is sent.
void send_from(const DatagramSource& source, msghdr& header, ControlBuffer& buffer);

}  // namespace kv::host
