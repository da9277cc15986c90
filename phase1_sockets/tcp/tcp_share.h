// One event loop's share of the TCP connections. It creates a Connection for each accepted socket,
// owns it, and closes all of them when the server stops.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "phase1_sockets/connection.h"
#include "phase1_sockets/tcp/admission.h"

namespace kv::sockets {

/// Creates the connection for an accepted client, and so chooses its protocol.
using MakeConnection =
    std::function<std::unique_ptr<Connection>(SharedByConnections&, ClientSocket)>;

/// Use it from the loop's thread. Only adopt() allows any thread.
class TcpShare {
 public:
  TcpShare(LoopContext& context, const TcpLimits& limits, Occupancy& occupancy,
           dialects::PasswordCheck line_password = {});
  TcpShare(const TcpShare&) = delete;
  TcpShare& operator=(const TcpShare&) = delete;
  /// The service must have answered every submitted request.
  ~TcpShare();

  struct Accepted {
    host::Descriptor socket;
    host::SocketAddress peer;
    MakeConnection make_connection;
    boost::asio::ssl::context* tls = nullptr;
    std::optional<std::string_view> refusal;  // the client only gets this text
  };
  /// Makes the loop serve this socket. Any thread may call it.
  void adopt(Accepted accepted);

  /// Answers the complete requests, closes, and calls `done` when no connection is left.
  void drain(std::function<void()> done);
  /// Drops the requests that have not begun, to leave time for the answers. Call it after drain().
  void stop_executing();
  /// Closes all connections now, even with open requests.
  void end_all();
  /// Calls `step` for each connection. The step may close that connection.
  void for_each(const std::function<void(Connection&)>& step);

 private:
  using Connections = boost::intrusive::list<
      Connection, boost::intrusive::base_hook<
                      boost::intrusive::list_base_hook<boost::intrusive::tag<TcpShare>>>>;

  void start_serving(Accepted& accepted);
  void remove(Connection& connection);
  void check_clients();

  LoopContext& context_;
  Occupancy& occupancy_;
  SharedByConnections shared_;
  Connections connections_;
  host::Inbox<Accepted> arrivals_;
  host::Alarm check_;  // it is armed while there are connections
  bool draining_ = false;
  std::function<void()> drained_;
};

}  // namespace kv::sockets
