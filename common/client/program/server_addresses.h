// The addresses of a client's server. A server may come back under its name at another address, as
// a container does. So the client looks the name up again whenever it has lost the server.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/client/program/call_deadline.h"
#include "common/os/sockets/address.h"

namespace kv::client {

class ServerAddresses {
 public:
  /// The first look-up stays valid for this long, which saves a second one at the start.
  static constexpr Duration first_trusted = std::chrono::milliseconds{100};

  /// Begins the first look-up, on another thread.
  ServerAddresses(host::Endpoint server, int socket_type);
  /// Takes addresses without a name. They never change.
  ServerAddresses(std::vector<host::SocketAddress> addresses) : addresses_(std::move(addresses)) {}

  /// Waits for the first look-up.
  void await_first(Instant deadline, int stop);

  /// Returns true if no address is known, and no look-up is under way.
  bool has_failed() const { return !search_ && addresses_.empty(); }

  /// Looks the name up again, except within first_trusted of await_first(). While older addresses
  /// are known, a name server gets a quarter of the time that is left, and a failure keeps them. A
  /// look-up that takes longer continues, and the next call uses its result.
  void refresh(CallDeadline& deadline);

  /// Returns the addresses in the order in which to try them. If there are none, why() says why.
  const std::vector<host::SocketAddress>& all() const { return addresses_; }
  const std::string& why() const { return why_; }

  /// Moves the first address to the end. Look-ups keep the new first address first, if the name
  /// still has it.
  void rotate();

 private:
  void await_search(Instant deadline, int stop);

  std::optional<host::Endpoint> name_;
  int socket_type_ = 0;
  std::optional<host::AddressSearch> search_;  // set while a look-up runs
  Instant fresh_until_{};
  std::vector<host::SocketAddress> addresses_;
  std::string why_;
};

}  // namespace kv::client
