#include "common/os/net/tcp_peer.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <array>

namespace kv::host {

bool probe_when_silent(int socket) {
  constexpr int interval_s = 10;
  constexpr int probes = 6;
  constexpr int first_after_s = static_cast<int>(peer_silence_max.count()) - probes * interval_s;
  const auto set = [socket](int level, int name, int value) {
    return ::setsockopt(socket, level, name, &value, sizeof value) == 0;
  };
  return set(IPPROTO_TCP, TCP_KEEPIDLE, first_after_s) &&
         set(IPPROTO_TCP, TCP_KEEPINTVL, interval_s) && set(IPPROTO_TCP, TCP_KEEPCNT, probes) &&
         set(SOL_SOCKET, SO_KEEPALIVE, 1);
}

bool has_vanished(int socket, Duration silence_max) {
  // Zero-window probes come up to two minutes apart, and the answer to the last may be on its way.
  constexpr int unanswered_min = 2;
  tcp_info info{};
  socklen_t size = sizeof info;
  return ::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
         (info.tcpi_retransmits >= unanswered_min || info.tcpi_probes >= unanswered_min) &&
         std::chrono::milliseconds{info.tcpi_last_ack_recv} >= silence_max;
}

bool is_delivered(int socket) {
  int queued_bytes = 0;
  return ::ioctl(socket, SIOCOUTQ, &queued_bytes) != 0 || queued_bytes <= 1;  // the FIN counts as 1
}

void limit_unsent(int socket, int bytes) {
  ::setsockopt(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);  // best effort
}

std::size_t unread_bytes(int socket) {
  int bytes = 0;
  return ::ioctl(socket, SIOCINQ, &bytes) == 0 ? static_cast<std::size_t>(bytes) : 0;
}

void discard_unread(int socket) {
  std::array<char, std::size_t{16} * 1024> unwanted;
  for (auto left = static_cast<ssize_t>(unread_bytes(socket)); left > 0;) {
    const ssize_t got = ::recv(socket, unwanted.data(), unwanted.size(), MSG_DONTWAIT | MSG_TRUNC);
    left = got > 0 ? left - got : 0;
  }
}

}  // namespace kv::host
