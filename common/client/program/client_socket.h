// How the TCP and UDP clients and the load generator connect.
#pragma once

#include <string>

#include "common/client/program/call_deadline.h"
#include "common/core/result.h"
#include "common/core/time.h"
#include "common/os/process/descriptor.h"
#include "common/os/sockets/address.h"

namespace kv::client {

/// Returns the text for an error number, such as "Connection refused".
std::string reason_of(int error);

/// Returns an Error with this number as its code, and reason_of() as its message.
Error socket_error(int error);

/// Opens a non-blocking socket, and begins to connect it to `to`. It never connects to itself. TCP
/// sends without delay. A TCP connection is established when await_connection() or
/// connection_error() says so.
Result<host::Descriptor> begin_connect(const host::SocketAddress& to, int socket_type);

/// Waits until the socket is connected. Fails with ETIMEDOUT at the deadline or at `until`.
Result<> await_connection(const host::Descriptor& socket, CallDeadline& deadline,
                          Instant until = never);

/// Call it when a connecting TCP socket is writable. Returns the error number, or 0 if connected.
int connection_error(const host::Descriptor& socket);

}  // namespace kv::client
