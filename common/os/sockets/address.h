// Socket addresses: Endpoint is what a person types, SocketAddress is what the kernel needs.
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/core/result.h"
#include "common/core/time.h"

namespace kv::host {

/// `[HOST:]PORT`, `[IPv6]:PORT`, or `off`. With port 0 the kernel picks a free port.
struct Endpoint {
  std::string host = "127.0.0.1";
  std::uint16_t port = 0;
  bool off = false;

  bool operator==(const Endpoint&) const = default;
};

/// It is made before a program's own globals, which may open a node.
[[gnu::init_priority(103)]] inline const Endpoint endpoint_off{.host = {}, .port = 0, .off = true};

/// The default host is 127.0.0.1: to be reachable from other machines, name an address.
Result<Endpoint> read_endpoint(std::string_view text);
std::string to_text(const Endpoint& endpoint);

/// An IPv4 or IPv6 address with its port, ready for bind, connect and sendto.
struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t length = 0;

  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  int family() const { return storage.ss_family; }
  std::uint16_t port() const;
};

/// As `127.0.0.1:4711` or `[::1]:4711`.
std::string to_text(const SocketAddress& address);

/// Whether only this machine can reach it.
bool is_loopback(const SocketAddress& address);

/// Whether it means all addresses of the machine: 0.0.0.0, also mapped into IPv6, or [::].
bool is_wildcard(const SocketAddress& address);

enum class Purpose : std::uint8_t { listen, connect };

/// All addresses of a name, in the order in which to try them; at least one. It may ask a name
/// server and take seconds: call it at startup, not in an event loop.
/// `socket_type` is SOCK_STREAM or SOCK_DGRAM. check() that the endpoint is not off.
Result<std::vector<SocketAddress>> resolve(const Endpoint& endpoint, int socket_type,
                                           Purpose purpose);

/// Runs resolve() on a thread of its own, which calls `found` at the end. Look-ups can't be
/// cancelled, and the caller may have timeouts and signals to handle. The thread may outlive the
/// caller; it ends with the process.
using AddressesFound = std::function<void(std::vector<SocketAddress> addresses, std::string why)>;
void resolve_apart(const Endpoint& endpoint, int socket_type, AddressesFound found);

/// The same for a caller that waits for the result, with a deadline.
class AddressSearch {
 public:
  AddressSearch(const Endpoint& endpoint, int socket_type);

  /// Waits until the look-up is done, `deadline` has passed, or `stop` is readable (-1: none).
  /// Returns whether it is done.
  bool wait(Instant deadline, int stop);

  /// As resolve() returns them after wait() returned true. Before that: no addresses, and the
  /// reason that no name server has answered.
  const std::vector<SocketAddress>& addresses() const { return addresses_; }
  const std::string& why() const { return why_; }

 private:
  struct Found;
  std::shared_ptr<Found> found_;
  std::vector<SocketAddress> addresses_;
  std::string why_;
};

/// The address that a socket is bound to, so port 0 becomes the real port. Length 0 if there is
/// none.
SocketAddress address_of(int socket);

}  // namespace kv::host
