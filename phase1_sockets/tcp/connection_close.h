// Closes a connection in steps, so that the client loses no answer.
//
// If input meets a closed socket, the kernel sends a reset, which can destroy our last answers on
// their way (common/os/net/tcp_peer.h). So the connection first stops executing requests. Then it
// sends all answers and its FIN, and drops input until the client closes.
#pragma once

#include <algorithm>
#include <string_view>

#include "common/os/net/deadlines.h"

namespace kv::sockets {

class Connection;

/// Use it from the loop's thread. A call that closes the connection may destroy it and this object.
class GracefulClose {
 public:
  explicit GracefulClose(Connection& connection) : connection_(connection) {}

  // --- for the server ---

  /// Replaces Connection::open(): sends `line` as the reason, and closes. With TLS it only closes.
  void refuse(std::string_view line);
  /// Answers the complete requests that have arrived by now, and then closes.
  void drain();
  /// Drops the requests that have not begun, answers the others, and then closes.
  void stop_executing();
  /// Closes if the client has vanished. After drain() it also closes if the client has all answers
  /// and is silent. No event reports these cases, so call it regularly.
  void check_client();
  /// Closes at once. The client loses the answers that the kernel does not take.
  void close_now();
  bool is_refused() const { return cause_ == Cause::refused; }
  bool is_draining() const { return is_draining_; }

  // --- for the connection ---

  void note_received(std::size_t bytes) {
    drain_bytes_left_ -= std::min(drain_bytes_left_, static_cast<std::uint32_t>(bytes));
  }
  /// Stops executing if a drain has read all the input that it found. It does not close.
  void check_drain();
  /// Closes gracefully because the client has been idle, or has not completed its request.
  void time_out(Wait wait);
  /// Sends our FIN. Call it when all answers are sent.
  void begin_graceful_close();
  /// Drops input, and closes when the client has closed.
  void linger();
  /// Ends the graceful close, and logs why it began.
  void finish();

 private:
  enum class Cause : std::uint8_t { other, refused, idle_timeout, request_timeout };

  void begin_flushing();
  std::string_view reason() const;

  Connection& connection_;
  std::uint32_t drain_bytes_left_ = 0;  // the unread part of the input that drain() found
  Cause cause_ = Cause::other;
  bool is_draining_ = false;
  bool had_input_ = false;  // the client has sent bytes since the last check_client()
};

}  // namespace kv::sockets
