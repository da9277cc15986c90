// One event loop's share of the TCP connections. It creates a Connection for each accepted socket,
// owns it, and closes all of them when the server stops.
#pragma once

#include <functional>
#include <memory>

#include "common/dialects/command_table.h"
#include "phase1_sockets/connection.h"
#include "phase1_sockets/tcp/admission.h"

namespace kv::sockets {

/// Use it from the loop's thread. Only adopt() allows any thread.
class TcpShare {
 public:
  /// `server` is for Redis's and memcached's clients. It must outlive this object.
  TcpShare(LoopContext& context, const TcpLimits& limits, Occupancy& occupancy,
           const commands::Server& server, PasswordCheck line_password = {});
  TcpShare(const TcpShare&) = delete;
  TcpShare& operator=(const TcpShare&) = delete;
  /// The service must have answered every submitted request.
  ~TcpShare();

  struct Accepted {
    Descriptor socket;
    host::SocketAddress peer;
    Protocol protocol = Protocol::line;
    boost::asio::ssl::context* tls = nullptr;
    bool refused = false;
  };
  /// Makes the loop serve this socket. Any thread may call it.
  void adopt(Accepted accepted);

  /// Answers the complete requests, closes, and calls `done` when no connection is left.
  void drain(std::function<void()> done);
  /// Drops the requests that have not begun, to leave time for the answers. Call it after drain().
  void stop_executing();
  /// Drains the connections of Redis's and memcached's clients that have an ID up to `last_id`.
  /// The loop still serves new clients.
  void dismiss(std::uint64_t last_id);
  /// Drops the requests of those clients that have not begun, and closes even a subscriber.
  void cut_off(std::uint64_t last_id);
  /// Closes all connections now, even with open requests.
  void end_all();

 private:
  using Connections = boost::intrusive::list<
      Connection, boost::intrusive::base_hook<
                      boost::intrusive::list_base_hook<boost::intrusive::tag<TcpShare>>>>;

  void start_serving(Accepted& accepted);
  std::unique_ptr<Connection> make_connection(Accepted& accepted);
  void remove(Connection& connection);
  void for_each(void (GracefulClose::*step)());
  void check_clients();

  LoopContext& context_;
  Occupancy& occupancy_;
  const commands::Server& server_;
  ConnectionHome home_;
  Connections connections_;
  Inbox<Accepted> arrivals_;
  Alarm check_;  // it is armed while there are connections
  bool draining_ = false;
  std::function<void()> drained_;
};

}  // namespace kv::sockets
