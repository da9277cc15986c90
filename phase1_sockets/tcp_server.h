// The TCP server: listeners on the first loop, which give new connections to the loops in turn,
// and the connections of each loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include <boost/intrusive/list.hpp>

#include "common/commands/command_table.h"
#include "common/host/sockets/address.h"
#include "phase1_sockets/connection.h"
#include "phase1_sockets/loop/loop_context.h"

namespace kv::sockets {

/// Shared by all loops: counts the connections, to limit them.
struct Occupancy {
  explicit Occupancy(std::size_t most) : connections_max(most) {}

  /// How many refused clients may be reading the reason. More are closed without one.
  static constexpr std::size_t refused_max = 64;

  const std::size_t connections_max;
  std::atomic<std::size_t> connections{0};
  std::atomic<std::size_t> refused{0};
  std::atomic<std::uint64_t> last_id{0};
};

/// The protocol of a listener's connections.
enum class Protocol : std::uint8_t { line, resp, memcache };

/// The flag of its port, without the hyphens.
constexpr std::string_view flag_of(Protocol protocol) {
  return protocol == Protocol::line ? "tcp" : protocol == Protocol::resp ? "resp" : "memcache";
}

/// The connections of one context. Used from its thread, but for adopt().
class TcpShare {
 public:
  /// `server` is for Redis's and memcached's clients. It must outlive this object.
  TcpShare(LoopContext& context, const TcpLimits& limits, Occupancy& occupancy,
           const commands::Server& server, PasswordCheck line_password = {});
  TcpShare(const TcpShare&) = delete;
  TcpShare& operator=(const TcpShare&) = delete;
  /// check() that every submitted request was answered.
  ~TcpShare();

  struct Accepted {
    Descriptor socket;
    host::SocketAddress peer;
    Protocol protocol = Protocol::line;
    boost::asio::ssl::context* tls = nullptr;
    bool refused = false;
  };
  /// From any thread.
  void adopt(Accepted accepted);

  /// Answers what has arrived whole, closes, and calls `done` when no connection is left.
  void drain(std::function<void()> done);
  /// After drain(): drops the requests that have not begun, to leave time for the answers.
  void stop_executing();
  /// Drains the connections of Redis's and memcached's clients that have an ID up to `last_id`.
  /// New clients are served as before.
  void dismiss(std::uint64_t last_id);
  /// Drops the requests of those clients that have not begun, and closes even a subscriber.
  void cut_off(std::uint64_t last_id);
  /// Closes all connections now, even with open requests.
  void end_all();

 private:
  using Connections = boost::intrusive::list<
      Connection, boost::intrusive::base_hook<
                      boost::intrusive::list_base_hook<boost::intrusive::tag<TcpShare>>>>;

  void take(Accepted& accepted);
  std::unique_ptr<Connection> make_connection(Accepted& accepted);
  void remove(Connection& connection);
  void for_each(void (Connection::*step)());
  void check_clients();

  LoopContext& context_;
  Occupancy& occupancy_;
  const commands::Server& server_;
  ConnectionHome home_;
  Connections connections_;
  Inbox<Accepted> arrivals_;
  Alarm check_;  // armed while there are connections
  bool draining_ = false;
  std::function<void()> drained_;
};

/// The listener at one address. Use it from the first loop's thread.
class TcpServer {
 public:
  /// `listening` is one of those that listen_tcp_all() gave; `shares` take the sockets in turn.
  TcpServer(LoopContext& context, Descriptor listening, std::vector<TcpShare*> shares,
            Occupancy& occupancy, Protocol protocol = Protocol::line,
            boost::asio::ssl::context* tls = nullptr);
  TcpServer(const TcpServer&) = delete;
  TcpServer& operator=(const TcpServer&) = delete;

  static constexpr int accepts_per_turn = 64;
  static constexpr Duration retry_after = std::chrono::milliseconds{100};

 private:
  void accept_some();
  bool accept_one();
  void hand_on(Descriptor socket, const host::SocketAddress& peer);
  void note_exhaustion(int error);
  void on_exhaustion(int error);
  void refuse_one();
  void refuse(const Descriptor& socket);

  LoopContext& context_;
  Descriptor listening_;
  EventPointer event_;
  std::vector<TcpShare*> shares_;
  std::size_t next_share_ = 0;
  Occupancy& occupancy_;
  const Protocol protocol_;
  boost::asio::ssl::context* const tls_;
  Descriptor spare_;  // given up when there is no other, to tell a client so
  Alarm retry_;
  bool exhausted_ = false;
};

inline constexpr std::string_view too_many_connections = "ERROR too many connections\n";
inline constexpr std::string_view too_many_resp_connections =
    "-ERR max number of clients reached\r\n";
inline constexpr std::string_view too_many_memcache_connections =
    "ERROR Too many open connections\r\n";

}  // namespace kv::sockets
