// One TCP connection: it receives requests with recv(), and sends their answers with send().
//
// The socket never blocks. The event loop calls serve() when the socket is ready, and one such
// call is a turn. A turn reads once, executes the requests, and sends all answers with one call.
// A derived class parses the requests: LineConnection, or CommandConnection for Redis and
// memcached.
//
// Back-pressure: the connection keeps the answers that the kernel does not take. While it keeps too
// many, it executes nothing, and reads only up to a limit (ReadAhead). The kernel's buffers
// then fill, and TCP stops the client.
//
// The objects in tcp/ add TLS, graceful closing and timeouts.
#pragma once

#include <event2/event.h>
#include <event2/event_struct.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <boost/intrusive/list.hpp>

#include "phase1_sockets/replicated/connection_late_replies.h"
#include "phase1_sockets/tcp/connection_budget.h"
#include "phase1_sockets/tcp/connection_close.h"
#include "phase1_sockets/tcp/connection_protocol.h"
#include "phase1_sockets/tcp/connection_timeouts.h"
#include "phase1_sockets/tcp/connection_tls.h"
#include "phase1_sockets/tcp/socket_readiness.h"

namespace kv::sockets {

class ReadAhead;
class TcpShare;

/// A TcpShare creates, uses and destroys a connection on its loop's thread.
class Connection : public ConnectionProtocol,
                   private Again,
                   public boost::intrusive::list_base_hook<boost::intrusive::tag<TcpShare>> {
 public:
  Connection(ConnectionHome& home, ClientSocket client);
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection() override;

  /// Starts to serve the client. This call may destroy the connection.
  void open();
  GracefulClose& closer() { return closer_; }
  std::uint64_t id() const { return id_; }

 protected:
  /// Returns the buffer for answers that come outside of feed(). The next turn sends them.
  Bytes& late_output() { return tls_ ? tls_->answers : unsent_; }
  std::size_t output_bytes_max() const {
    return needs_auth_ ? TcpLimits::output_before_auth_bytes_max : home_.limits.output_bytes_max;
  }
  LoggedClient logged_client() const { return {peer_, "tcp", id_}; }

  ConnectionHome& home_;
  LoopContext& context_;
  OutputBudget budget_{*this};
  LateReplies late_replies_{*this};
  std::size_t requests_left_ = 0;  // how many more requests this turn may execute
  std::size_t requests_done_ = 0;  // how many it has executed
  bool needs_auth_ = false;        // the client has yet to give the password; feed() clears it

 private:
  friend class ConnectionTimeouts;
  friend class GracefulClose;
  friend class LateReplies;
  friend class OutputBudget;
  friend class ReadAhead;
  friend class TlsLayer;

  ///  ┌───────────────────────────┐  EXIT, the client's FIN,           all answers
  ///  │ feed() chooses among      │  a timeout, or a stop              are sent
  ///  │ reading, paused, waiting  ├────────────────────────▶ flushing ────────────▶ lingering
  ///  └─────────────┬─────────────┘                             │                       │
  ///                │ an error         an error, or all is sent │          the client's │
  ///                │                    after the client's FIN ▼      FIN, or an error │
  ///                └───────────────────────────────────────▶ closed ◀──────────────────┘
  enum class Stage : std::uint8_t {
    reading = static_cast<int>(State::need_input),  // the protocol needs more bytes
    paused = static_cast<int>(State::paused),       // requests are left over for another turn
    waiting = static_cast<int>(State::full),        // the next request waits for an earlier reply
    flushing = static_cast<int>(State::finished),   // no request follows, but answers may
    lingering,                                      // we have sent our FIN, and drop all input
    closed,                                         // the object lives until its last reply comes
  };

  enum class Failure : std::uint8_t { none, reset, tls };

  static void on_event(evutil_socket_t, short what, void* self);
  void again() override;
  void serve();
  ByteView receive();
  ByteView receive_plain();
  ByteView next_input();
  bool send_answers(Bytes& out);
  bool send_output(Bytes& out);
  void keep_unsent(Bytes& out, std::size_t sent);
  void plan_next_turn();
  bool has_work() const;
  bool has_input() const { return readiness_.may_read() || read_ahead_; }
  bool may_read_ahead() const;
  void read_ahead();
  ByteView take_read_ahead();
  void end_read_ahead();
  void enter(Stage next);
  void close(std::string_view why);

  Stage stage_ = Stage::reading;
  SocketReadiness readiness_;
  bool has_progress_ = false;  // this turn has sent answers, or received requests
  Failure failure_ = Failure::none;
  Descriptor socket_;
  event event_{};
  Bytes unsent_;  // the output that the kernel has not taken yet
  const std::string peer_;
  const std::uint64_t id_;

  std::unique_ptr<TlsLayer> tls_;          // null without TLS
  std::unique_ptr<ReadAhead> read_ahead_;  // mostly null
  ConnectionTimeouts timeouts_{*this};
  GracefulClose closer_{*this};
};

}  // namespace kv::sockets
