// Socket functions of the load generator, over those of phase 1's clients.
#pragma once

#include <sys/epoll.h>
#include <sys/socket.h>

#include <cerrno>
#include <chrono>
#include <span>
#include <string>
#include <vector>

#include "common/client/program/client_socket.h"
#include "common/core/result.h"
#include "common/os/process/descriptor.h"
#include "common/os/sockets/address.h"
#include "tools/load/load_target.h"

namespace kv::load {

using host::Descriptor;

enum class Waiting : bool { no, yes };

/// As sockets::begin_connect(), and the Error names the address. With Waiting::no, a TCP connection
/// may not be established yet.
Result<Descriptor> connect_socket(const host::SocketAddress& address, Transport transport,
                                  Waiting waiting);

/// A name may have several addresses, and its server may listen on only one. Returns the first one
/// that answers, else the first that does not refuse, else the first.
const host::SocketAddress& first_served(const std::vector<host::SocketAddress>& addresses,
                                        Transport transport);

/// An address for each of the target's endpoints, chosen by first_served(). Fails if one has none.
Result<std::vector<host::SocketAddress>> resolve_all(const Target& target);

inline bool send_whole(int socket, std::string_view bytes) {
  return send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL) ==
         static_cast<ssize_t>(bytes.size());
}

/// An epoll instance. Closed if the process has too many open files.
Descriptor make_epoll();

/// Like epoll_wait(), with a timeout of less than a second that need not be whole milliseconds.
int wait_for_events(const Descriptor& epoll, std::span<epoll_event> events,
                    std::chrono::nanoseconds timeout);

/// "WHAT: the error's text" from errno.
std::string errno_text(const std::string& what);

}  // namespace kv::load
