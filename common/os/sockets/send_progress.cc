#include "common/os/sockets/send_progress.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstddef>
#include <utility>

namespace kv::host {
namespace {

/// The kernel's TCP information. The C library only knows the first fields, and <linux/tcp.h>,
/// which has all of them, can't be included together with it.
struct TcpInfo {
  tcp_info first;
  std::uint64_t pacing_rate;
  std::uint64_t max_pacing_rate;
  std::uint64_t bytes_acked;
};
static_assert(offsetof(TcpInfo, bytes_acked) == 120);

bool ask_kernel(int socket, TcpInfo& info) {
  socklen_t size = sizeof info;
  return ::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) == 0;
}

}  // namespace

std::uint64_t acknowledged_bytes(int socket) {
  TcpInfo info{};
  return ask_kernel(socket, info) ? info.bytes_acked : 0;
}

void SendProgress::look(int socket, Instant now) {
  TcpInfo info{};
  int queued_bytes = 0;  // written and not acknowledged
  if (!ask_kernel(socket, info) || ::ioctl(socket, SIOCOUTQ, &queued_bytes) != 0) {
    gets_on_ = false;
    return;
  }
  const bool some_arrived = std::exchange(arrived_bytes_, info.bytes_acked) != info.bytes_acked;
  if (some_arrived) {
    arrived_at_ = now;
  }
  gets_on_ = queued_bytes >= backlog_bytes_min && now - arrived_at_ < gulp_interval_max;
  if (some_arrived || info.first.tcpi_unacked == 0) {
    in_flight_since_ = now;
  }
  // A receiver without buffer space still acknowledges repeated data.
  unacknowledged_ = std::min<Duration>(now - in_flight_since_,
                                       std::chrono::milliseconds{info.first.tcpi_last_ack_recv});
}

}  // namespace kv::host
