#include "common/client/program/client_socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <system_error>

#include "common/os/sockets/self_connection.h"

namespace kv::client {

std::string reason_of(int error) {
  return std::generic_category().message(error);
}

Error socket_error(int error) {
  return {reason_of(error), {error, std::generic_category()}};
}

Result<host::Descriptor> begin_connect(const host::SocketAddress& to, int socket_type) {
  host::Descriptor socket{::socket(to.family(), socket_type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
  if (!socket.open()) {
    return socket_error(errno);
  }
  if (socket_type == SOCK_STREAM) {
    const int on = 1;  // if it fails, answers are only slower
    setsockopt(socket.number(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  }
  if (host::connect_to_another(socket.number(), to) != 0 && errno != EINPROGRESS) {
    return socket_error(errno);
  }
  return socket;
}

Result<> await_connection(const host::Descriptor& socket, CallDeadline& deadline, Instant until) {
  const bool ended = deadline.wait(socket.number(), POLLOUT, until);
  const int error = ended ? connection_error(socket) : ETIMEDOUT;
  return error == 0 ? Result<>{} : socket_error(error);
}

int connection_error(const host::Descriptor& socket) {
  int error = 0;
  socklen_t length = sizeof error;
  return getsockopt(socket.number(), SOL_SOCKET, SO_ERROR, &error, &length) == 0 ? error : errno;
}

}  // namespace kv::client
