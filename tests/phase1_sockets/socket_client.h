// Clients with real sockets, for tests. Every wait ends with an event, or fails after a long time.
#pragma once

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <stdexcept>
#include <string>
#include <string_view>

#include "common/core/check.h"
#include "common/os/net/event_loop.h"
#include "common/os/sockets/address.h"

namespace kv::sockets {

inline constexpr int wait_ms_max = 60'000;  // on a loaded machine, under a sanitizer

/// For any thread. Boost.Test's own checks work on one thread only.
inline void need(bool truth, std::source_location at = std::source_location::current()) {
  if (!truth) {
    throw std::runtime_error{std::string{"a client's socket failed at line "} +
                             std::to_string(at.line()) + " in " + at.function_name()};
  }
}

inline bool wait_until(int socket, short what) {
  pollfd wanted{.fd = socket, .events = what, .revents = 0};
  return ::poll(&wanted, 1, wait_ms_max) == 1;
}

class TcpTalk {
 public:
  explicit TcpTalk(const host::SocketAddress& to, int receive_buffer_bytes = 0)
      : socket_(::socket(to.family(), SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)) {
    need(socket_.open());
    if (receive_buffer_bytes > 0) {
      ::setsockopt(socket_.number(), SOL_SOCKET, SO_RCVBUF, &receive_buffer_bytes,
                   sizeof receive_buffer_bytes);
    }
    connect(to);
  }
  /// Not connected yet, but it has its descriptor.
  TcpTalk() : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)) {
    need(socket_.open());
  }

  void connect(const host::SocketAddress& to) {
    const int result = ::connect(socket_.number(), to.get(), to.length);
    need(result == 0 || errno == EINPROGRESS);
    need(wait_until(socket_.number(), POLLOUT));
  }

  /// Fails if the server has closed.
  void send(std::string_view bytes) {
    while (!bytes.empty()) {
      need(wait_until(socket_.number(), POLLOUT));
      const std::size_t sent = send_some(bytes);
      need(sent > 0 || errno == EAGAIN);
      bytes.remove_prefix(sent);
    }
  }

  /// As much as the kernel accepts now.
  std::size_t send_some(std::string_view bytes) {
    const ssize_t sent = ::send(socket_.number(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    return sent < 0 ? 0 : static_cast<std::size_t>(sent);
  }

  /// Resets the connection.
  void reset() {
    const linger at_once{.l_onoff = 1, .l_linger = 0};
    need(::setsockopt(socket_.number(), SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once) == 0);
    socket_.close();
  }

  int number() const { return socket_.number(); }

  void half_close() { need(::shutdown(socket_.number(), SHUT_WR) == 0); }

  /// The next `count` bytes, or fewer if the server closes.
  std::string receive(std::size_t count) {
    std::string bytes;
    while (bytes.size() < count && receive_some(bytes, count - bytes.size())) {
    }
    return bytes;
  }

  std::string receive_line() {
    std::string line;
    while (!line.ends_with('\n') && receive_some(line, 1)) {
    }
    return line;
  }

  std::string receive_until_closed() { return receive(SIZE_MAX); }

  std::string ask(std::string_view line) {
    send(line);
    return receive_line();
  }

  /// Sends everything, and receives at the same time until `count` bytes have come.
  std::string exchange(std::string_view bytes, std::size_t count) {
    std::string received;
    while (received.size() < count || !bytes.empty()) {
      const int wanted = POLLIN | (bytes.empty() ? 0 : POLLOUT);
      need(wait_until(socket_.number(), static_cast<short>(wanted)));
      bytes.remove_prefix(bytes.empty() ? 0 : send_some(bytes));
      char chunk[16 * 1024];
      const ssize_t got = ::recv(socket_.number(), chunk, sizeof chunk, 0);
      if (got == 0 || (got < 0 && errno != EAGAIN)) {
        break;
      }
      received.append(chunk, got > 0 ? static_cast<std::size_t>(got) : 0);
    }
    return received;
  }

 private:
  /// False when the server has closed.
  bool receive_some(std::string& bytes, std::size_t most) {
    char chunk[16 * 1024];
    need(wait_until(socket_.number(), POLLIN));
    const ssize_t got = ::recv(socket_.number(), chunk, std::min(most, sizeof chunk), 0);
    if (got <= 0) {
      return got < 0 && errno == EAGAIN;
    }
    bytes.append(chunk, static_cast<std::size_t>(got));
    return true;
  }

  host::Descriptor socket_;
};

class UdpTalk {
 public:
  explicit UdpTalk(const host::SocketAddress& to)
      : socket_(::socket(to.family(), SOCK_DGRAM | SOCK_CLOEXEC, 0)) {
    need(socket_.open());
    need(::connect(socket_.number(), to.get(), to.length) == 0);
  }

  void send(std::string_view datagram) {
    const ssize_t sent = ::send(socket_.number(), datagram.data(), datagram.size(), 0);
    need(sent == static_cast<ssize_t>(datagram.size()));
  }

  std::string receive() {
    need(wait_until(socket_.number(), POLLIN));
    std::string datagram(70'000, '\0');
    const ssize_t got = ::recv(socket_.number(), datagram.data(), datagram.size(), 0);
    need(got >= 0);
    datagram.resize(static_cast<std::size_t>(got));
    return datagram;
  }

  std::string ask(std::string_view datagram) {
    send(datagram);
    return receive();
  }

 private:
  host::Descriptor socket_;
};

}  // namespace kv::sockets
