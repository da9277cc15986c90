// Opens Asio sockets that child processes don't inherit. Only for files that include Asio.
#pragma once

#include <sys/socket.h>

#include <cerrno>

#include <boost/asio/ip/tcp.hpp>

#include "common/os/process/descriptor.h"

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

}  // namespace kv::rpc
