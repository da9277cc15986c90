// Opens Asio sockets for outgoing connections. Only for files that include Asio.
#pragma once

#include <sys/socket.h>

#include <cerrno>

#include <boost/asio/ip/tcp.hpp>

#include "common/host/descriptor.h"

namespace kv::rpc {

/// Opens an Asio socket or acceptor. Its own open() would pass the descriptor to every child
/// process, and then a port or connection would stay open as long as the child lives.
template <typename Socket>
void open_socket(Socket& socket, const boost::asio::ip::tcp& protocol,
                 boost::system::error_code& error) {
  host::Descriptor descriptor{::socket(protocol.family(), SOCK_STREAM | SOCK_CLOEXEC, 0)};
  if (!descriptor.open()) {
    error = {errno, boost::system::system_category()};
    return;
  }
  socket.assign(protocol, descriptor.number(), error);
  if (!error) {
    descriptor.release();
  }
}

/// Opens a socket that sends without delay. The kernel may give it the port of a server that is
/// down. With SO_REUSEADDR that server can still start, also while the socket is in TIME_WAIT.
[[nodiscard]] inline boost::system::error_code open_to_connect(
    boost::asio::ip::tcp::socket& socket, const boost::asio::ip::tcp& protocol) {
  boost::system::error_code error;
  open_socket(socket, protocol, error);
  if (!error) {
    socket.set_option(boost::asio::socket_base::reuse_address{true}, error);
  }
  if (!error) {
    socket.set_option(boost::asio::ip::tcp::no_delay{true}, error);
  }
  return error;
}

/// Call it when a connect has succeeded. If nobody listens at a local port, the kernel may give the
/// socket this very port, and TCP connects it to itself. That counts as refused: close the socket,
/// which then leaves no TIME_WAIT.
[[nodiscard]] inline boost::system::error_code confirm_connection(
    boost::asio::ip::tcp::socket& socket) {
  boost::system::error_code error;
  const auto remote = socket.remote_endpoint(error);
  // Without a remote address it has ended already, and the first read tells why.
  if (error || remote != socket.local_endpoint(error)) {
    return {};
  }
  socket.set_option(boost::asio::socket_base::linger{true, 0}, error);
  return error ? error : boost::asio::error::connection_refused;
}

}  // namespace kv::rpc
