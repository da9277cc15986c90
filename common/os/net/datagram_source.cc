#include "common/os/net/datagram_source.h"

#include <cstring>

namespace kv::host {
namespace {

bool turn_on(int socket, int level, int name) {
  constexpr int on = 1;
  return ::setsockopt(socket, level, name, &on, sizeof on) == 0;
}

template <typename Told>
Told content(const cmsghdr& message) {
  Told told;
  std::memcpy(&told, CMSG_DATA(&message), sizeof told);
  return told;
}

/// ipi_addr is the datagram's destination, which may be a multicast or broadcast address.
/// ipi_spec_dst is then one of our own addresses; otherwise both are the same.
DatagramSource source_of(const in_pktinfo& told) {
  DatagramSource source;
  if (told.ipi_spec_dst.s_addr != INADDR_ANY) {
    source.address.s6_addr[10] = source.address.s6_addr[11] = 0xff;
    std::memcpy(&source.address.s6_addr[12], &told.ipi_spec_dst, sizeof told.ipi_spec_dst);
  }
  return source;
}

DatagramSource source_of(const in6_pktinfo& told) {
  if (IN6_IS_ADDR_MULTICAST(&told.ipi6_addr)) {
    return {};
  }
  return {.address = told.ipi6_addr,
          .interface = IN6_IS_ADDR_LINKLOCAL(&told.ipi6_addr) ? told.ipi6_ifindex : 0};
}

template <typename PacketInfo>
void put(int level, int type, const PacketInfo& info, msghdr& header, ControlBuffer& buffer) {
  header.msg_control = buffer.bytes;
  header.msg_controllen = CMSG_SPACE(sizeof info);
  cmsghdr* const message = CMSG_FIRSTHDR(&header);
  message->cmsg_level = level;
  message->cmsg_type = type;
  message->cmsg_len = CMSG_LEN(sizeof info);
  std::memcpy(CMSG_DATA(message), &info, sizeof info);
}

}  // namespace

bool ask_for_destinations(int socket, int family) {
  return turn_on(socket, IPPROTO_IP, IP_PKTINFO) &&
         (family != AF_INET6 || turn_on(socket, IPPROTO_IPV6, IPV6_RECVPKTINFO));
}

bool brings_destinations(int socket) {
  int on = 0;
  socklen_t length = sizeof on;
  return ::getsockopt(socket, IPPROTO_IP, IP_PKTINFO, &on, &length) == 0 && on != 0;
}

DatagramSource source_of_answer(msghdr& header) {
  DatagramSource source;
  for (cmsghdr* one = CMSG_FIRSTHDR(&header); one != nullptr; one = CMSG_NXTHDR(&header, one)) {
    if (one->cmsg_level == IPPROTO_IP && one->cmsg_type == IP_PKTINFO) {
      return source_of(content<in_pktinfo>(*one));  // for IPv6 there is only the destination
    }
    if (one->cmsg_level == IPPROTO_IPV6 && one->cmsg_type == IPV6_PKTINFO) {
      source = source_of(content<in6_pktinfo>(*one));
    }
  }
  return source;
}

void send_from(const DatagramSource& source, msghdr& header, ControlBuffer& buffer) {
  if (IN6_IS_ADDR_V4MAPPED(&source.address)) {
    in_pktinfo info{};
    std::memcpy(&info.ipi_spec_dst, &source.address.s6_addr[12], sizeof info.ipi_spec_dst);
    put(IPPROTO_IP, IP_PKTINFO, info, header, buffer);
  } else if (!IN6_IS_ADDR_UNSPECIFIED(&source.address)) {
    const in6_pktinfo info{.ipi6_addr = source.address, .ipi6_ifindex = source.interface};
    put(IPPROTO_IPV6, IPV6_PKTINFO, info, header, buffer);
  }
}

}  // namespace kv::host
