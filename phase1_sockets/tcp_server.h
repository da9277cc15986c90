// The TCP server: it accepts new connections at one address, and gives them to the event loops in
// turn. Each loop's TcpShare then creates a Connection for the socket.
#pragma once

#include <string_view>
#include <vector>

#include "phase1_sockets/line_connection.h"
#include "phase1_sockets/tcp/admission.h"
#include "phase1_sockets/tcp/tcp_share.h"

namespace kv::sockets {

/// Use it from the first loop's thread.
class TcpServer {
 public:
  /// A loop that serves this port's clients.
  struct Destination {
    TcpShare* share;
    MakeConnection make_connection = LineConnection::make;
  };

  /// `listening` is a socket from listen_tcp_all(). A client beyond the limit of connections gets
  /// the text `refusal`, which must outlive the loops.
  TcpServer(LoopContext& context, host::Descriptor listening, std::vector<Destination> destinations,
            Occupancy& occupancy, std::string_view refusal = too_many_connections,
            boost::asio::ssl::context* tls = nullptr);
  TcpServer(const TcpServer&) = delete;
  TcpServer& operator=(const TcpServer&) = delete;

  static constexpr int accepts_per_turn = 64;
  /// The server pauses for this long when accept() lacks descriptors or memory.
  static constexpr Duration retry_after = std::chrono::milliseconds{100};

 private:
  void accept_some();
  bool accept_one();
  bool handle_accept_error(int error);

  host::Descriptor listening_;
  host::EventPointer event_;
  const std::vector<Destination> destinations_;
  std::size_t next_destination_ = 0;
  const std::string_view refusal_;
  boost::asio::ssl::context* const tls_;
  Admission admission_;
  host::Alarm retry_;
};

}  // namespace kv::sockets
