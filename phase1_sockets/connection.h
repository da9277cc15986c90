// One TCP connection: it receives requests, has them executed, and sends their answers.
//
// The event loop calls serve() when the socket is ready, and one such call is a turn. A turn reads
// once, executes the requests, and sends all answers with one call. A TcpStream moves the bytes. A
// derived class parses the requests, such as LineConnection.
//
// Back-pressure: the stream keeps the answers that the kernel does not take. While it keeps too
// many, the connection executes nothing, and reads only up to a limit (ReadAhead). The kernel's
// buffers then fill, and TCP stops the client.
#pragma once

#include <event2/event.h>
#include <event2/event_struct.h>

#include <cstddef>
#include <cstdint>
#include <string_view>

#include <boost/intrusive/list.hpp>

#include "phase1_sockets/tcp/connection_protocol.h"
#include "phase1_sockets/tcp/connection_timeouts.h"
#include "phase1_sockets/tcp/graceful_close.h"
#include "phase1_sockets/tcp/output_budget.h"
#include "phase1_sockets/tcp_stream.h"

namespace kv::sockets {

class TcpShare;

/// A TcpShare creates, uses and destroys a connection on its loop's thread.
class Connection : public ConnectionControl,
                   public boost::intrusive::list_base_hook<boost::intrusive::tag<TcpShare>> {
 public:
  Connection(SharedByConnections& shared, ClientSocket client);
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection() override;

  /// Starts to serve the client. This call may destroy the connection.
  void open();
  /// Replaces open(): sends `text` as the reason, and closes. With TLS it only closes.
  void refuse(std::string_view text);
  GracefulClose& closer() { return closer_; }
  std::uint64_t id() const { return logged_client().connection; }

  /// Saves the turn that deliver() has asked for, if that turn would only send the answer. Another
  /// thread may call it while it visits the loop.
  void send_without_turn();

 protected:
  /// Returns the buffer for answers that come outside of feed(). Call schedule_send() afterwards.
  Bytes& late_output() { return stream_.late_output(); }
  /// Asks for a turn that sends the output.
  void schedule_send();
  /// Asks for a call of feed() as soon as the output budget allows it, even without input.
  void schedule_feed();
  std::size_t output_bytes_max() const {
    return needs_auth_ ? TcpLimits::output_before_auth_bytes_max : shared_.limits.output_bytes_max;
  }
  LoggedClient logged_client() const { return stream_.logged_client(); }

  SharedByConnections& shared_;
  LoopContext& context_;
  OutputBudget budget_;
  std::size_t requests_left_ = 0;  // how many more requests this turn may execute
  bool has_executed_ = false;      // this turn has executed a request
  bool needs_auth_ = false;        // the client has yet to give the password; feed() clears it

 private:
  static void on_event(evutil_socket_t, short what, void* self);
  void serve() final;
  void serve_without_executing();
  ByteView receive();
  void end_turn(Bytes& out);
  void plan_next_turn();
  void again() final;
  bool has_work() const;
  bool lacks_memory() const;
  bool may_read_ahead() const;
  bool is_reading() const { return state_ == State::need_input && closer_.is_open(); }
  std::size_t waiting_bytes() const { return stream_.waiting_bytes() + parked_bytes(); }
  bool is_output_full() const { return waiting_bytes() >= output_bytes_max(); }
  void publish_output_size();
  void on_timeout(host::Wait wait) final;
  void close(std::string_view why) final;

  State state_ = State::need_input;  // the last result of feed()
  TcpStream stream_;
  event event_{};
  ConnectionTimeouts timeouts_{*this, stream_};
  GracefulClose closer_{*this, stream_, timeouts_};
};

}  // namespace kv::sockets
