// Makes an outgoing TCP connection without blocking the loop: it looks up a server's name, and
// tries its addresses in turn. RpcClient and the links between replicas both dial this way, and
// then put a SocketStream on the socket. Only for files that include Asio.
#pragma once

#include <cstddef>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "common/core/result.h"
#include "common/core/time.h"
#include "common/os/sockets/address.h"
#include "phase2_rpc/transport/name_lookup.h"

namespace kv::rpc {

/// The failure of a connection that was not made before its timeout.
inline constexpr const char* why_no_connection = "no connection in time";

/// One dial at a time. Use it from the loop's thread, and destroy it before the loop.
class Dialer {
 public:
  struct Plan {
    host::Endpoint server;
    /// The index of the first address to try, modulo their number. Count it up after a failure,
    /// because the machine at one address may be frozen.
    std::size_t first_address = 0;
    std::size_t addresses_max = std::numeric_limits<std::size_t>::max();  // to try; at least 1
    /// For all addresses together, from the end of the look-up. Without it, the caller has its own
    /// deadline and calls cancel().
    std::optional<Duration> timeout = {};
  };

  struct Connected {
    /// It sends without delay, and child processes don't inherit it.
    boost::asio::ip::tcp::socket socket;
    bool is_last_address = false;  // the plan had no other address left
  };
  /// The error is that of the look-up, of the last address, or why_no_connection.
  using Done = std::function<void(Result<Connected> dialed)>;

  explicit Dialer(boost::asio::io_context& loop) : loop_(loop), names_(loop) {}
  Dialer(const Dialer&) = delete;
  Dialer& operator=(const Dialer&) = delete;
  ~Dialer() = default;

  /// Calls `done` once: on the loop, or during this call if no socket can be opened. `done` may
  /// dial again. It is never called after cancel() or the dialer's destruction.
  void dial(const Plan& plan, Done done);
  /// Ends the dial, if there is one, and closes its socket.
  void cancel();

  /// How many addresses the last look-up found.
  std::size_t address_count() const { return address_count_; }

 private:
  struct Dial;

  template <typename Handler>
  auto unless_ended(Handler handler) const;
  void on_found(const Plan& plan, const std::vector<boost::asio::ip::tcp::endpoint>& addresses);
  void connect_next();
  void on_connect(const boost::asio::ip::tcp::endpoint& address, boost::system::error_code error);
  void on_address_failed(boost::system::error_code error);
  void finish(Result<Connected> dialed);

  boost::asio::io_context& loop_;
  NameLookup names_;
  std::shared_ptr<Dial> dial_;  // null between dials; the only owner
  std::size_t address_count_ = 0;
};

}  // namespace kv::rpc
