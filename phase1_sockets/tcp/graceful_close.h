// Closes a connection in steps, so that the client loses no answer.
//
// If input meets a closed socket, the kernel sends a reset, which can destroy our last answers on
// their way (common/os/net/tcp_peer.h). So the connection first stops executing requests. Then it
// sends all answers and its FIN, and drops input until the client closes.
//
//         EXIT, the client's FIN,           all answers
//         a timeout, or a stop              are sent
//   open ────────────────────────▶ flushing ────────────▶ lingering
//     │                               │                       │
//     │ an error  an error, or all is │          the client's │
//     │           sent after its FIN  ▼      FIN, or an error │
//     └────────────────────────────▶ closed ◀─────────────────┘
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "phase1_sockets/tcp/connection_protocol.h"
#include "phase1_sockets/tcp/connection_timeouts.h"
#include "phase1_sockets/tcp_stream.h"

namespace kv::sockets {

/// Use it from the loop's thread. A call that closes the connection may destroy it and this object.
class GracefulClose {
 public:
  GracefulClose(ConnectionControl& connection, TcpStream& stream, ConnectionTimeouts& timeouts)
      : connection_(connection), stream_(stream), timeouts_(timeouts) {}

  bool is_open() const { return stage_ == Stage::open; }
  bool is_flushing() const { return stage_ == Stage::flushing; }
  bool is_lingering() const { return stage_ == Stage::lingering; }
  bool is_closed() const { return stage_ == Stage::closed; }
  bool is_refused() const { return cause_ == Cause::refused; }
  bool is_draining() const { return is_draining_; }

  // --- for the server ---

  /// Answers the complete requests that have arrived by now, and then closes.
  void drain();
  /// Drops the requests that have not begun, answers the others, and then closes.
  void stop_executing();
  /// Closes if the client has vanished: see has_vanished(). After drain() it also closes if the
  /// client has all answers and is silent. No event reports these cases, so call it regularly.
  void check_client(Duration silence_max);
  /// Closes at once. The client loses the answers that the kernel does not take.
  void close_now();

  // --- for the connection ---

  /// The client gets only the reason why it is refused.
  void on_refused();
  /// Drops the requests that have not begun. It does nothing unless the connection is open.
  void on_lack_of_memory();
  /// Returns true once after on_lack_of_memory(): the client is still to be told.
  bool take_memory_error() { return std::exchange(owes_memory_error_, false); }
  /// No request follows. It does nothing unless the connection is open.
  void begin_flushing();
  /// Stops executing if drain() has read all the input that it found. It does not close. Call it
  /// when the protocol needs input.
  void check_drain();
  /// Closes because this timeout has expired. It closes gracefully if the client still reads.
  void time_out(host::Wait wait);
  /// Sends our FIN. Call it when all answers are sent.
  void end_output();
  /// Drops input, and closes when the client has closed.
  void linger();
  void on_closed();

 private:
  enum class Stage : std::uint8_t {
    open,
    flushing,   // no request follows, but answers may
    lingering,  // we have sent our FIN, and drop all input
    closed,     // the connection lives until its last reply comes
  };
  enum class Cause : std::uint8_t { other, refused, memory, idle_timeout, request_timeout };

  void drop_requests();
  void finish() { connection_.close(reason()); }
  std::string_view reason() const;

  ConnectionControl& connection_;
  TcpStream& stream_;
  ConnectionTimeouts& timeouts_;
  Stage stage_ = Stage::open;
  Cause cause_ = Cause::other;
  bool is_draining_ = false;
  bool owes_memory_error_ = false;
  bool had_input_ = false;  // the client has sent bytes since the last check_client()
};

}  // namespace kv::sockets
