// Socket functions for the TCP and the UDP client.
#pragma once

#include <string>

#include "common/host/address.h"
#include "common/host/descriptor.h"

namespace kv::sockets {

using host::Descriptor;

/// The text for an error number: "Connection refused".
std::string reason_of(int error);

/// A non-blocking socket that connects to `to`. If that fails at once, it is closed and `error` has
/// the reason. It never connects to itself. A TCP connection is established when
/// connection_error() says so.
Descriptor begin_connect(const host::SocketAddress& to, int socket_type, int& error);

/// Call it when a connecting TCP socket is writable. Returns the error number; 0: connected.
int connection_error(const Descriptor& socket);

}  // namespace kv::sockets
